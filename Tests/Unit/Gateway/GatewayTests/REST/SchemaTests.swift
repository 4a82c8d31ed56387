import Foundation
import REST
import Testing

struct SchemaTests {
    @Test func theDocumentFollowsTheTypes() throws {
        let document = String(decoding: try Shop().table().openAPI(title: "", version: ""), as: UTF8.self)
        let order = """
            "Order":{"properties":{"count":{"maximum":255,"minimum":0,"type":"integer"},\
            "labels":{"additionalProperties":{"type":"number"},"type":"object"},"name":{"type":"string"},\
            "parts":{"items":{"$ref":"#/components/schemas/Order"},"type":"array"},\
            "role":{"enum":["viewer","operator","owner"],"type":"string"},\
            "time":{"format":"date-time","type":"string"}},"required":["name"],"type":"object"}
            """
        for part in [order, "\"ListingOfInt\"", "\"putOrdersByName\"", "\"default\":100", "\"204\""] {
            #expect(document.contains(part))
        }
        #expect(!document.contains("{rest") && !document.contains("Encoded"))
    }

    enum Opaque: String, Codable { case one }

    struct Stale: Codable, Exemplified { static let examples = [#"{"gone":1}"#] }

    @Test(arguments: [
        "/a is declared twice", "path parameters []", "Opaque has no schema", "gone: is an unknown field",
    ])
    func aWrongDeclarationStopsTheStart(message: String) {
        let routes: [Route] = [
            .json(.get, "/a", "") { _ in [Opaque.one] }, .json(.get, "/a", "") { _ in Stale() },
            .json(.get, "/{b}", "") { _ in 1 },
        ]
        let error = #expect(throws: DeclarationError.self) { try RouteTable(routes) }
        #expect(error?.description.contains(message) == true)
    }
}
