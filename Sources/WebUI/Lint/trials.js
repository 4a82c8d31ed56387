// The gateway's answers about drills and rehearsals. Like shapes.js, this file is global, and only tsc reads it.

/**
 * @typedef {{kind: string, text: string, lastLines?: string[]}} TrialProblem
 * @typedef {{outcome: string, problem?: TrialProblem, startedAt: string, endedAt: string, backupTime?: string,
 *   restored?: {files: number, bytes: number}, notes?: string[], rollback?: string,
 *   timings?: {component: string, isJob: boolean, milliseconds: number}[]}} TrialSummary
 * @typedef {{id: string, purpose: string, keepsFailed?: boolean, result?: TrialSummary}} Trial
 * @typedef {{items: Trial[], status?: {last: TrialSummary, verdict?: TrialSummary}}} Trials
 * @typedef {{assembly?: string, last?: TrialSummary, verdict?: TrialSummary, obstacle?: TrialProblem, isRunning: boolean}} Drill
 * @typedef {{component?: string, words: string[]}} DrillCommand
 * @typedef {{rehearses?: boolean, drill?: {isEnabled: boolean, command?: DrillCommand}}} TrialSettings
 * @typedef {{revision?: number, result?: TrialSummary, keptCopy?: string}} Rehearsal
 */
