// This folder keeps the public address on a live ingress node, and makes the firewall follow the routes.
//
// ```
//   machines, nodes, ingress reports ──▶ PublicIngressNodes ──▶ PublicAddressPlanner ──▶ PublicAddress: the stored record
//                                                                 ▲                  ──▶ PublicAddressCall: to a cloud
//                                                                 └─────── answers ────────┘
// ```
//
// The planner does no I/O and reads no clock. The cloud is the truth about the address and the rules, so a new leader begins
// by asking it. docs/contributing/decisions/ingress.md has the reasons.
import CloudModel

/// A call to a cloud. Each may be repeated.
package struct PublicAddressCall: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        case findAddress
        case moveAddress(machineID: String)
        case setPorts([Int])
    }

    package enum Answer: Sendable {
        case done
        case address(CloudAddress?)
        case failed(CloudError)
    }

    package var cloud: String
    package var action: Action
}
