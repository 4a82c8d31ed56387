/// The smallest part of a list that still does something, as far as leaving out pieces finds it. (Zeller and Hildebrandt,
/// "Simplifying and isolating failure-inducing input", 2002.)
///
/// - Parameters:
///   - items: does it.
///   - maximumTries: how often `stillDoes` is asked at most.
public func shrink<Item>(_ items: [Item], maximumTries: Int = 1_000, _ stillDoes: ([Item]) throws -> Bool) rethrows
    -> [Item]
{
    var rest = items
    var pieces = 2
    var tries = 0
    while !rest.isEmpty, tries < maximumTries {
        let size = (rest.count + pieces - 1) / pieces
        var start = 0
        var hasShrunk = false
        while start < rest.count, tries < maximumTries {
            let end = min(start + size, rest.count)
            let without = Array(rest[..<start] + rest[end...])
            tries += 1
            if try stillDoes(without) {
                rest = without
                hasShrunk = true
            } else {
                start = end
            }
        }
        if size == 1 && !hasShrunk { break }
        pieces = hasShrunk ? max(2, pieces - 1) : min(rest.count, 2 * pieces)
    }
    return rest
}
