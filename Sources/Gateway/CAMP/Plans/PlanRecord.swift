import LaunchModel

/// A registered plan, without its content.
struct PlanRecord: Record {
    var id: String
    var organisation: String
    var labels: Labels
    /// The size of the plan or package as it was sent.
    var bytes: Int
    /// False until all of the content is stored.
    var isComplete = false

    var path: String { "\(CAMP.plansPath)/\(id)" }
}

/// The plan that an assembly was launched from.
struct Origin: Record {
    /// nil if the plan was not registered.
    var plan: String?
    var labels: Labels
}

/// The attributes that a consumer may change.
struct Labels: Record {
    var name: String
    var description: String?
    var tags: [String]?

    var complaint: String? {
        let isPlain = (1...200).contains(name.utf8.count) && name.utf8.allSatisfy { $0 >= UInt8(ascii: " ") }
        if !isPlain { return "a name is one line of 1 to 200 bytes" }
        return json.count > 4_096 ? "name, description and tags have at most 4 KiB together; shorten them" : nil
    }
}

extension String {
    /// CAMP's names are free text: `My Shop` becomes `my-shop`.
    var asName: String {
        let words = lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
        return Names.complaint(about: self) == nil || words.isEmpty ? self : words.joined(separator: "-")
    }
}
