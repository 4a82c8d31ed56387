import DiscoveryService
import GRPC
import NIOCore

extension JSONGateway {
    /// Answers the request, unless its path is not one of discovery.
    /// - Returns: whether the request is taken.
    package func handleDiscovery(
        _ exchange: HTTPExchange, path: Substring, _ configuration: MemberConfiguration, as role: DiscoveryHost.Role
    ) -> Bool {
        let host = DiscoveryHost(role) { [unowned self] exchange, message, form in
            guard let route = GatewayRoute.all["kv/put"] else { preconditionFailure("the API has no put") }
            let carrier = HTTPCall(exchange, method: route.index, form: form)
            let call = RPCCall(carrier)
            carrier.whenCancelled { [unowned self] in handle([.cancelled(call)]) }
            handle([carrier.event(of: message)])
        }
        return DiscoveryService.handle(exchange, path: path, configuration, host)
    }
}
