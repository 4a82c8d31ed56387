/// A machine asks whether a user of etcd's tables has the role root. Its agent serves only such people.
package struct IsRootCall: TrustCall {
    package typealias Answer = Bool
    package static var method: TrustMethod { .isRoot }

    package let user: String

    package init(user: String) { self.user = user }
}
