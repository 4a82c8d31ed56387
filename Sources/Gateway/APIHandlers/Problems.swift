import AssemblyFile
import AssemblySources
import Bundles
import EtcdClient
import Operations
import REST

/// Turns the errors of the launch libraries into problems. Their sentences may quote inputs.
package func explaining<Value>(hiding redaction: Redaction? = nil, _ body: () async throws -> Value) async throws
    -> Value
{
    do { return try await body() } catch {
        guard let problem = problem(for: error) else { throw error }
        var shown = (try? redaction?.hide(in: problem)) ?? problem
        // A secret may be a word of the code, and programs depend on the code.
        shown.cause.code = problem.cause.code
        throw shown
    }
}

private func problem(for error: any Error) -> Problem? {
    switch error {
    case let error as OperationError: return error.problem
    case let error as EtcdError: return OperationError(error).problem
    case let error as Expectation.Unmet: return Problem(412, error.description)
    case let error as BundleError: return .unavailable(.agent, error.description)
    case let error as AssemblyFileError:
        let place = Problem.Detail(
            field: error.field, message: error.text, file: error.file, line: error.line, column: error.column)
        return Problem(422, error.description, cause: .init(.invalidFile), errors: [place])
    case let error as SourceError:
        let places = error.errors.map {
            Problem.Detail(field: $0.field, message: $0.text, file: $0.file, line: $0.line, column: $0.column)
        }
        if let path = error.leftOut {
            return Problem(422, error.description, cause: .init(.notFound, .files, path), errors: places)
        }
        return Problem(422, error.description, cause: .init(.invalidFile), errors: places)
    default: return nil
    }
}

extension OperationError {
    var problem: Problem {
        let status =
            switch kind {
            case .invalid: 422
            case .notFound: 404
            case .refused: 409
            case .tooLarge: 413
            case .unreachable: 503
            }
        return Problem(
            status, description, cause: cause, part: kind == .unreachable ? .store : nil, code: kind.rawValue)
    }
}
