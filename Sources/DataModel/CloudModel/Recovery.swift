import LaunchRecords

/// The secrets with which a cluster outlasts its machines and its creator's computer. It is sealed, and no worker reads it.
package struct RecoveryKit: Record, CustomStringConvertible {
    package static let key = KeyKind.recovery.key()

    /// 64 hexadecimal digits. It never changes, because all backups in the bucket depend on it.
    package var recoveryKey: String
    /// Nil while the cluster has no backups off site.
    package var bucket: BucketAccess?
    /// The JSON of the creator's `ClusterRecord`, with the SSH key; nil if nobody has handed it in.
    package var creation: String?

    package init(recoveryKey: String) { self.recoveryKey = recoveryKey }

    package var description: String { "the recovery kit" }
}

/// The place and the keys of a folder in an S3-compatible store. Its description hides the keys.
package struct BucketAccess: Record, CustomStringConvertible {
    /// `s3:https://HOST/BUCKET`, perhaps with `/PREFIX`.
    package var to: String
    package var region: String?
    package var accessKey: String
    package var secretKey: String

    package init(to: String, region: String?, accessKey: String, secretKey: String) {
        self.to = to
        self.region = region
        self.accessKey = accessKey
        self.secretKey = secretKey
    }

    package var description: String { to }

    /// The first wrong field, with the fix. No text is quoted, because people write keys into URLs.
    package var mistake: (field: String, fix: String)? {
        guard BackupSpecification.isBucket(to) else {
            return (
                "to",
                "write s3:https://HOST/BUCKET with an optional /PREFIX and without keys; HOST is such as s3.eu-west-1.amazonaws.com"
            )
        }
        guard region?.consists(ofLettersDigitsAnd: "-_") != false else {
            return ("region", "write a name such as eu-west-1")
        }
        for (field, key) in [("accessKey", accessKey), ("secretKey", secretKey)]
        where !(1...512).contains(key.utf8.count) || !key.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) {
            return (field, "a key is one word of ASCII characters; copy it again")
        }
        return nil
    }
}

/// The schedule and the results of the cluster's backups off site. It holds nothing secret.
package struct OffsiteStatus: Record {
    package static let key = KeyKind.offsite.key()
    /// The election by which the voters take turns.
    package static let election = String(KeyKind.offsiteTurn.key().dropLast())
    /// It exists if the gateways keep their accounts in the store, and so in the backups.
    package static let accountsKey = "/camp/accounts/checkpoint"
    /// A failed backup is repeated after this time at the latest.
    private static let retrySeconds = 300

    package var to: String
    package var everySeconds: Int
    /// The number of backups that were asked for outside the schedule, and how many of these have ended.
    package var asked = 1
    package var answered = 0
    /// When the last attempt has begun that has ended, and on which node.
    package var attemptedAt: Timestamp?
    package var node: String?
    /// Why that attempt has failed.
    package var failure: String?
    /// The number and the time of the last good backup.
    package var number: Int?
    package var time: Timestamp?
    /// The last time that the cluster's backups have vanished from the bucket.
    package var loss: BackupLoss?
    /// The bundles that a revision names and that no node could give to that backup.
    package var missingFiles: Int?
    /// Whether launches and updates get backups without asking; nil if release 0.4 has set the bucket, which means no.
    package var isAutomatic: Bool?
    /// The interval of the drills, of the assemblies and of the cluster's own backup; nil if none run unasked.
    package var drillSeconds: Int?
    /// These drills skip an assembly with more data; nil for the default.
    package var drillBytes: Int64?
    /// The number of drills of the cluster's own backup that were asked for, and how many of these have ended; nil for 0.
    package var drillsAsked: Int?
    package var drillsAnswered: Int?
    /// The last drill of the cluster's own backup.
    package var drill: TrialSummary?
    /// The last one that has passed or failed; nil unless a later one has restored nothing.
    package var earlierDrill: TrialSummary?

    package init(to: String, everySeconds: Int) {
        self.to = to
        self.everySeconds = everySeconds
    }

    /// Returns the time until the next backup. An attempt far in the future shows a wrong clock, and holds nothing up.
    package func millisecondsUntilDue(at now: Timestamp) -> Int64 {
        guard asked <= answered, let attemptedAt else { return 0 }
        let pause = Int64(min(max(1, everySeconds), failure == nil ? 1 << 30 : Self.retrySeconds)) * 1_000
        let rest = attemptedAt.milliseconds + pause - now.milliseconds
        return rest > 2 * pause ? 0 : max(0, rest)
    }

    /// Whether a drill of the cluster's own backup was asked for, and has not ended.
    package var awaitsDrill: Bool { (drillsAsked ?? 0) > (drillsAnswered ?? 0) }

    /// The last drill of the cluster's own backup that has passed or failed.
    package var drillVerdict: TrialSummary? {
        guard let drill, drill.outcome == .checked || drill.outcome == .failed else { return earlierDrill }
        return drill
    }

    /// Records a drill's result. A drill without a verdict, such as one that found no capacity, must not hide an earlier failure.
    package mutating func record(drill result: TrialSummary) {
        let isVerdict = result.outcome == .checked || result.outcome == .failed
        earlierDrill = isVerdict ? nil : drillVerdict
        drill = result
    }

    /// Returns the time until the next drill of the cluster's own backup; nil if none is scheduled.
    package func millisecondsUntilDrill(at now: Timestamp) -> Int64? {
        if awaitsDrill { return 0 }
        guard let drillSeconds, let number else { return nil }
        let interval = Int64(min(max(1, drillSeconds), 1 << 30)) * 1_000
        guard let drill else {
            // The first drill is due a seventh of the interval after the backups began. Their age is estimated as their
            // number times the time between two backups.
            let backups = Int64(min(max(0, number), 1 << 20))
            let age: Int64 = backups * Int64(min(max(1, everySeconds), 1 << 30)) * 1_000
            return age >= interval / 7 ? 0 : nil
        }
        var pause: Int64 = interval / 7
        if drill.outcome == .checked { pause = interval }
        if drill.outcome == .noRoom { pause = interval / 28 }
        let rest = drill.endedAt.milliseconds + pause - now.milliseconds
        return rest > 2 * pause ? 0 : max(0, rest)
    }
}
