import LaunchModel
import Operations
import Waiting

extension PreparationProblems {
    /// Runs until it is cancelled. It ends at a failure, which the wait beside it reports if it matters.
    static func show(of name: String, in session: Session) async {
        var news = PreparationProblems()
        for await _ in Ticks(every: pause) {
            guard let detail = try? await session.cluster.show(name),
                detail.specification.components.contains(where: { $0.kind == .container })
            else { return }
            for line in news.lines(in: detail) { session.progress(printable(line)) }
        }
    }
}
