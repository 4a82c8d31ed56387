// The gateway's answers about git sources and previews. Like shapes.js, this file is global, and only tsc reads it.

/**
 * @typedef {{id: string, ref: string, subject?: string, author?: string, branch?: string}} GitCommit
 * @typedef {{kind: string, text: string}} GitFault
 * @typedef {{organisation: string, assembly: string, url: string, branch?: string, tags?: string, folder?: string, file?: string,
 *   pollSeconds?: number, forge?: {kind: string}, removedAt?: string}} GitSource
 * @typedef {{source: GitSource, hasToken: boolean, publicKey?: string, knownHosts?: string, head?: GitCommit, deployment?: number,
 *   isDeployed: boolean, outcome?: string, reason?: string, revision?: number, revisionCommit?: GitCommit, hasHead?: boolean,
 *   fault?: GitFault, forgeFault?: GitFault, forks?: number, warnings: string[]}} GitDetail
 * @typedef {{pullRequests: boolean, isPublic: boolean, hasData: boolean, hasInternet: boolean, limit: number, lifetimeSeconds: number,
 *   file?: string, bots?: boolean, registryLogins?: boolean}} PreviewRules
 * @typedef {{key: string, copy: string, state: string, expiresAt: string, pullRequest?: number, deployment?: number, commit?: GitCommit,
 *   addresses: string[], reason?: string, ending?: string, title?: string, link?: string}} Preview
 * @typedef {{number: number, title?: string, link?: string}} WaitingPull
 * @typedef {{name: string, component?: string, file?: string, value?: string}} PreviewVariable
 * @typedef {{rules: PreviewRules, variables: PreviewVariable[], values?: PreviewVariable[], previews: Preview[],
 *   waiting?: WaitingPull[]}} PreviewOverview
 * @typedef {{revision: number, cause: string, time?: string, by?: string, verified?: boolean, commit?: GitCommit}} Release
 * @typedef {{organisation: string, assembly: string, deployment?: Deployment, previews?: Preview[], waiting?: WaitingPull[],
 *   repository?: {url: string, commitLinkPrefix?: string, fault?: GitFault}}} Activity
 */
