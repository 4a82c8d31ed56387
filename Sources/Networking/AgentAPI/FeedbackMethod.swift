extension AgentMethod {
    /// ``Megam_FeedbackRequest`` → stream of ``Megam_FeedbackResponse``.
    public static let feedback = "/megam.Feedback/Subscribe"
}
