import LaunchModel

/// Redacts a sentence together with its cause, which holds the same foreign text in its fields.
extension Redaction {
    /// Returns an event as the reader may see it.
    public func hide(_ event: AssemblyEvent) -> AssemblyEvent {
        var event = event
        (event.text, event.cause) = hide(event.text, because: event.cause)
        return event
    }

    /// Returns a sentence and its cause as the reader may see them.
    public func hide(_ sentence: String, because cause: Cause?) -> (sentence: String, cause: Cause?) {
        let shown = cause?.map { part in
            part.detail = part.detail.map(hide)
            part.text = part.text.map(hide)
            part.lastLines = part.lastLines?.map(hide)
        }
        return (hide(sentence), shown)
    }
}
