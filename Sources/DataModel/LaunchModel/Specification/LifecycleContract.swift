/// The words between an agent and the runner of a component that has ``ComponentSpecification/runsLifecycle``.
public enum LifecycleContract {
    /// The hidden subcommand of gulpd.
    public static let subcommand = "run-lifecycle"
    /// The instance counts as running once this output is ``readyState``. Until then it names the present step.
    public static let stateOutput = "lifecycle"
    public static let readyState = "started"
    /// The output that says why the runner has ended.
    public static let failureOutput = "failure"
    /// The output with the title of the script whose failure has ended the runner.
    public static let failedScriptOutput = "failed-script"
    /// Begins each of the runner's own lines in the log. The line before a script's output has the script's title.
    public static let logPrefix = "lifecycle: "
    /// The exit code that asks for no restart.
    public static let finalExitCode: Int32 = 78
    /// The variable with ``Assignment/launch``.
    public static let launchVariable = "MEGAM_LAUNCH"
    /// The variable that changes with the assignment's generation and revision.
    public static let attemptVariable = "MEGAM_ATTEMPT"
    /// The program that a runner of playbooks needs, and the reason that a node without it gives.
    public static let playbookProgram = "ansible-playbook"
    public static let missingAnsible =
        "the template has Ansible playbooks, but this node lacks ansible-playbook; run apt-get install ansible-core there"
}
