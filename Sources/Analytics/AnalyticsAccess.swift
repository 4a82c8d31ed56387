import Certificates

/// Decides who may call the analytics' port in a secure cluster.
package enum AnalyticsAccess {
    /// A search also needs the token of the analytics' record, so a person needs the right to read that key.
    package static func admits(_ caller: Identity?, to path: String) -> Bool {
        switch caller {
        case .program(.admin, _), .program(.gateway, _), .person: true
        case .program, .machine, .component, nil: path == "/health"
        }
    }
}
