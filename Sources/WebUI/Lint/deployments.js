// The gateway's answers about deployments and settings, as far as the page reads them. See shapes.js.

/**
 * @typedef {{kind: string, name?: string, components: string[], text: string}} SettingNote
 * @typedef {{name: string, component?: string, value?: string, isSecret: boolean, storedSecret?: string, origin: string, path?: string,
 *   overrides?: string, file?: string, components: string[]}} Variable
 * @typedef {{kind: string, state: string, startedAt: string, endedAt?: string}} DeploymentStep
 * @typedef {{kind: string, fileName?: string, settings?: string[], commit?: GitCommit, preview?: string}} DeploymentSource
 * @typedef {{organisation: string, assembly: string, number: number, source: DeploymentSource, launch?: number,
 *   time: string, by?: string, verified?: boolean, cancellation?: object, state: string, steps: DeploymentStep[], endedAt?: string,
 *   reason?: {kind: string, text: string, missing?: {name?: string, file?: string}[]},
 *   revision?: number, changed?: boolean, changes?: Change[], notes?: SettingNote[],
 *   warnings?: string[], addresses?: string[], rehearsal?: Rehearsal}} Deployment
 * @typedef {{organisation?: string, plan?: Plan, notes: SettingNote[], waitsFor?: number}} DeploymentPlan
 * @typedef {{deployment: Deployment, waitsFor?: number, offset: number,
 *   lines: {component?: string, text: string}[], position: number, isComplete: boolean}} DeploymentProgress
 */
