// The gateway's answers about the bucket, backups, retirements and advice. Like shapes.js, this file is global, and only tsc reads it.

/**
 * @typedef {{to: string, everySeconds: number, asked: number, answered: number, node?: string, failure?: string, time?: string,
 *   missingFiles?: number, isAutomatic?: boolean, drill?: TrialSummary, drillSeconds?: number, drillBytes?: number,
 *   drillsAsked?: number, drillsAnswered?: number, earlierDrill?: TrialSummary}} OffsiteStatus
 * @typedef {{status?: OffsiteStatus, recoveryKey?: string, unsavedVolumes: string[], waitingVolumes: string[],
 *   lacksAccounts: boolean}} Offsite
 * @typedef {{component: string, isEnabled: boolean, schedule?: string, keep?: Record<string, number>, volumes?: string[]}} BackupSetting
 * @typedef {{stage: string, instances: string[], staying: {instance: string, reason: string}[]}} Retiring
 * @typedef {{action: string, assembly?: string, instance?: string, node?: string, name?: string, organisation?: string}} NextStep
 */
