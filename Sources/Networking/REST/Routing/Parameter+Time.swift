import LaunchRecords
import TextParsing

extension Parameter where Value == ClosedRange<Int64>? {
    /// Declares a time, a day or an age. Its value is the first and the last millisecond since 1970 that it names.
    public static func time(_ name: String, _ summary: String, example: String) -> Self {
        let text = Parameter<String?>.text(name, summary, example: example)
        return Self(declaration: text.declaration) { texts in
            guard let written = try text.read(texts) else { return nil }
            do { return try TimeText.span(written, now: Timestamp.now.milliseconds) } catch {
                throw Problem.invalid(name, "\(error)")
            }
        }
    }
}
