import AgentCore
import LaunchModel

extension Registrar.News {
    /// The assignments that have changed, or all of them; nil for other news.
    var wishes: (wishes: [InstanceID: DesiredInstance], areAll: Bool)? {
        switch self {
        case .all(_, let wishes, _): (wishes, true)
        case .changes(_, let wishes, _): (wishes, false)
        case .retired: ([:], true)
        default: nil
        }
    }

    /// Returns the news without the assignments' registry logins, and applies those to `logins`. The agent saves its
    /// assignments in directories that outlast them, and a login must not stay there.
    func movingLogins(to logins: inout [InstanceID: RegistryCredentials]) -> Registrar.News {
        func stripped(_ wishes: [InstanceID: DesiredInstance]) -> [InstanceID: DesiredInstance] {
            var result = wishes
            for (instance, wish) in wishes {
                logins[instance] = nil
                guard case .assigned(let token, var assignment) = wish else { continue }
                logins[instance] = assignment.registryLogin.take()
                result[instance] = .assigned(token: token, assignment)
            }
            return result
        }
        switch self {
        case .all(let number, let wishes, let deletions):
            logins = [:]
            return .all(number: number, stripped(wishes), deletions)
        case .changes(let number, let wishes, let deletions):
            return .changes(number: number, stripped(wishes), deletions)
        default: return self
        }
    }
}
