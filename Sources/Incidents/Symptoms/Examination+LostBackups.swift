import LaunchModel

/// Lost backups do not come back, so their incident ends when a person has seen it.
extension Examination {
    /// An older loss opens no incident. Closed incidents are deleted after a while, and the same loss would then be reported
    /// again.
    private static let newsMilliseconds: Int64 = 7 * 86_400_000

    mutating func add(_ loss: BackupLoss, under topic: String, _ finding: Incident.Finding, assembly: String? = nil) {
        let subject = "\(topic)/\(loss.noticedAt.milliseconds)"
        let own: [Incident] = book.incidents.values.map(\.incident).filter { $0.subject == subject }
        let isNews = own.isEmpty && age(of: loss.noticedAt) < Self.newsMilliseconds
        guard isNews || own.contains(where: { $0.isOpen && $0.silencedBy == nil }) else { return }
        add(subject, finding, .immediate, assembly: assembly)
    }
}
