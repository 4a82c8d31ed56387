import ArgumentParser
import LaunchModel

/// Checks the options that hold a name.
enum NameOptions {
    static func validate(name: String? = nil, organisation: String?) throws {
        for (option, value) in [("--name", name), ("--organisation", organisation)] {
            guard let complaint = value.flatMap(Names.complaint(about:)) else { continue }
            throw ValidationError("\(option): \(printable(complaint))")
        }
    }
}
