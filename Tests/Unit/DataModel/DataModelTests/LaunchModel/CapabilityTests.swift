import LaunchModel
import Testing

@Test func theProgramsListEveryCapabilityThatRelease05Checks() {
    let ofAgents = """
        archives backups build-control buildkit builds compose-fields forwards git health-headers hooks-and-ports
        limits names network-modes offsite permissions pins playbooks preflights primaries probes registries
        route-rules schedules script-inputs serves-names trial-copies walled-builds workflows
        """
    let ofEngines = """
        archives backups buildkit builds compose-fields deployments git hooks-and-ports incidents limits names
        network-modes organisations own-machines pins pools primaries public-doors registries release-keys
        route-rules routes schedules script-inputs trial-copies trials upkeep workflows
        """
    for (program, released) in [(Capability.Program.agent, ofAgents), (.engine, ofEngines)] {
        let names = Set(released.split(whereSeparator: \.isWhitespace).map(String.init))
        #expect(names.subtracting(Capability.names(of: program)) == [])
    }
}
