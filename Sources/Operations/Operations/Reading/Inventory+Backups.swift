import LaunchModel

extension Inventory {
    /// Returns a node's status of an instance's backups to the component's present repository.
    package func backupStatus(of instance: InstanceID, _ component: ComponentSpecification, on node: String)
        -> BackupStatus?
    {
        let status = component.backedUpVolumes(of: instance).first.flatMap {
            volumes[node]?[component.volumeID($0.name, of: instance)]?.backups
        }
        return status?.repository == component.backup?.to ? status : nil
    }
}
