// # BackupBucket: the cluster's backups in an S3 bucket, which the recovery key opens
//
// ```
//   PREFIX/backups/NUMBER-SNAPSHOT          a BackupLabel for each backup, sealed by the recovery key
//   PREFIX/cluster/                         restic: the store, its sealing keys, and the bundles
//   PREFIX/volumes/ORGANISATION/INSTANCE/   restic: an instance's volumes, with a password of their own
//   PREFIX/archives/ORGANISATION/ASSEMBLY/  the files of a component that backs itself up, with a password of their own
// ```
//
// restic reaches its repositories through a RepositoryRelay, and a component its archive by ArchiveRequests.
// Only voters have the bucket's keys. The manual is docs/operate/backups.md, and docs/contributing/decisions/backups.md gives the
// reasons.
