import IngressModel
import LaunchModel
import Testing

@Suite struct RouteCountTests {
    @Test func theRoutesOfPreviewsDoNotCountAgainstTheQuota() {
        let copy: String = TrialID(bits: 1).name(ofCopyOf: "shop")
        let claims: [String: RouteClaim] = [
            "shop": RouteClaim(organisation: "a", addresses: ["shop.example.com", "shop.example.com/api"]),
            copy: RouteClaim(organisation: "a", addresses: ["preview-1--shop.example.com"]),
            "blog": RouteClaim(organisation: "b", addresses: ["blog.example.com"]),
        ]
        var state = HostState()
        for (name, claim) in claims { state.apply(HostKeys.claim(name), claim.json, at: 1) }
        #expect(state.claims.count == 3)
        #expect(state.routeCount(of: "a") == 2)
    }
}
