import HostPort
import IngressCore
import LaunchModel

/// The routes and ports that an ingress node serves after a turn of its controller.
struct IngressObservation: Sendable {
    var settings: IngressSettings
    var layout = Layout()
    /// The kinds of ports at which its routes expect visitors.
    var schemes: Set<NetworkPath.Scheme> = []
    /// The organisation of each assembly with routes.
    private(set) var organisations: [String: String] = [:]
    /// The revision of the routes, and the number of the news, that it has last tried to follow.
    private(set) var revision: Int64 = 0
    private var number = 0

    init(settings: IngressSettings) { self.settings = settings }

    /// The ports at which it listens.
    var ports: [Int] { [settings.http.port, settings.https.port] + layout.tcpPorts }

    mutating func follow(_ news: StoreLink.News?, to layout: Layout) {
        self.layout = layout
        guard let news, news.number != number else { return }
        (revision, number) = (news.wishes.revision, news.number)
        organisations = news.wishes.routes.mapValues(\.organisation)
        schemes = Set(news.wishes.routes.values.flatMap(\.targets).flatMap(\.routes).map(NetworkPath.Scheme.init))
    }
}
