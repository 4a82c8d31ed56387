import AgentClient
import REST

extension CommandRequest: Exemplified {
    public static var examples: [String] { [#"{"instance": "web", "command": ["date", "-u"]}"#] }
}

extension CommandInput: Exemplified {
    public static var examples: [String] { [#"{"id": "5f0c1e@m1", "data": "bHMK"}"#] }
}
