import Waiting

/// Lets the preparations of the instances that share a volume take turns at filling it. The keys are the volumes' paths.
package let volumeTurns = KeyedLock<String>()
