import LaunchModel
import PoolPlanning
import Scheduler

/// Sums up and explains many assemblies of one whole inventory. It does the work that they share only once.
public struct Survey: Sendable {
    private let inventory: Inventory
    private let dryRun: DryRun
    private let forecast: MachineForecast
    private let census: AssemblySummary.Census
    private let remoteNode: String?
    private let ways: [PathFault]

    public init(_ inventory: Inventory) {
        self.inventory = inventory
        dryRun = inventory.dryRun
        forecast = MachineForecast(dryRun.view, inventory.cloud, at: .now)
        census = AssemblySummary.Census(inventory)
        remoteNode = inventory.firstRemoteNode
        ways = dryRun.view.pathFaults()
    }

    /// Returns the assembly's row of `megam list`.
    public func summary(of assembly: Assembly) -> AssemblySummary {
        AssemblySummary(assembly, census, doors: inventory, live: inventory.liveRelease(of: assembly))
    }

    /// Returns an organisation's permissions, quota and usage.
    public func status(ofOrganisation name: String) -> OrganisationStatus {
        OrganisationStatus(name, in: inventory, dryRun)
    }

    /// Returns the findings of `megam why`, without trying any port.
    public func explanation(of assembly: Assembly) -> Explanation {
        let diagnosis = Diagnosis(
            assembly, inventory, dryRun, forecast, remoteNode: remoteNode, ways: ways, isKept: true)
        return Explanation(assembly, diagnosis.findings)
    }
}
