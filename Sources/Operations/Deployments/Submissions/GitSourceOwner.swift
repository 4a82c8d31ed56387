import EtcdClient
import LaunchModel
import Operations
import Refusals

extension LaunchStore {
    /// Returns the git source that a person means by a name. It may not exist.
    ///
    /// - Parameter named: nil for the assembly's organisation, or else the only visible one that has such a source.
    package func findGitSource(of name: String, in named: String?, isVisible: (String) -> Bool) async throws
        -> GitSourceID
    {
        if let complaint = Names.complaint(about: name) { throw OperationError.field("name", complaint) }
        let absence: OperationError = GitSourceID(organisation: named ?? "", assembly: name).sourceNotFound
        if let named {
            guard Names.complaint(about: named) == nil, isVisible(named) else { throw absence }
            return GitSourceID(organisation: named, assembly: name)
        }
        if let assembly = Assembly(name, in: try await inventory(Assembly.ranges(name))) {
            let owner: String = assembly.organisation ?? Ownership.standard
            if isVisible(owner) { return GitSourceID(organisation: owner, assembly: name) }
        }
        var options = GetOptions()
        options.keysOnly = true
        var found: [GitSourceID] = []
        for key in try await client.get(.prefix(Keys.gitSources), options: options).kvs {
            guard let id = GitSourceID(key: key.keyText), id.assembly == name else { continue }
            if isVisible(id.organisation) { found.append(id) }
        }
        guard let first = found.first else { throw absence }
        guard found.count == 1 else {
            let owners: String = found.map { $0.organisation }.joined(separator: ", ")
            throw OperationError(
                .invalid, "\(name) follows a repository in each of \(owners); name the organisation",
                cause: RefusalCause(.ambiguous, .repository, name))
        }
        return first
    }
}
