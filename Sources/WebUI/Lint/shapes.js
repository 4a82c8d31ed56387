// The types that all modules share. This file is no module, so its names are global; only tsc reads it.

/**
 * The page's own types.
 * @typedef {{tag: string, props: Record<string, any>, children: Content[]}} Sketch An element to be drawn.
 * @typedef {Sketch | string | number | false | null | undefined | {[index: number]: Content, length: number}} Content
 * @typedef {() => Content} Draw
 * @typedef {{signal: AbortSignal, name: string, part: string, query: URLSearchParams}} Visit The signal fires when the reader leaves.
 * @typedef {Record<string, string | number | boolean | undefined>} Query
 * @typedef {Record<string, string>} Values
 * @typedef {import("../Files/base/api.js").Problem} Failure
 */

/** @template T @typedef {import("../Files/base/resource.js").Resource<T>} Loaded */
/** @template T @typedef {{items: T[], next?: string}} List */

/**
 * The answers of the gateway, as far as the page reads them. /v2/openapi.json has them in full.
 * @typedef {{component: string, node: string, attempt: string, offset: number, lines: string[]}} BuildLog
 * @typedef {{code: string, subject?: string, organisation?: string, name?: string, builds?: BuildLog[]}} Refusal
 * @typedef {{field: string, message: string, file?: string, line?: number}} Mistake
 * @typedef {{text?: string, base64?: string, fileName?: string, entry?: string}} Upload
 * @typedef {{name: string, type?: string, description?: string, missing: boolean, secret?: boolean, default?: string}} Input
 * @typedef {{file: string, line?: number, element: string, text: string}} Remark
 * @typedef {{file: string, form?: string, name?: string, valid: boolean, inputs: Input[], errors: Remark[], leftOut?: string,
 *   nodes: {name: string}[], lacksOnlyValues?: boolean}} Check
 * @typedef {{field: string, old?: string, new?: string}} Change
 * @typedef {{instance: string, action: string, from?: string, to?: string, reason?: string}} Step
 * @typedef {{name: string, revision?: number, changed: boolean, changes: Change[], instances: Step[], warnings: string[],
 *   unknownImages?: string[], builds?: string[], machines?: {pool: string, size: string, zone?: string, name?: string}[]}} Plan
 * @typedef {{revision: number, etag: string, text?: string, fileName?: string, plan?: string, reason?: string, notes: string[],
 *   original: boolean}} CurrentFile
 *
 * @typedef {{state: string, reason?: string, rollout?: string, isRolloutStuck?: boolean, cause?: {kind: string},
 *   settledRevision?: number}} Progress
 * @typedef {{cause: string, time: string, by?: string, verified?: boolean, restores?: number, reason?: string,
 *   restarts?: string[], commit?: GitCommit}} Note
 * @typedef {{revision: number, status: string, note?: Note, commit?: GitCommit, changes: Change[]}} Revision
 * @typedef {{since: string, startedAt?: string, restarts: number, reason?: string, unhealthy?: string, outputs: Values,
 *   lastEnd?: {time: string, text: string}}} Run
 * @typedef {{instance: string, node?: string, state: string, revision?: number, addresses?: Values, report?: Run,
 *   token?: number, placement?: string, isPrimary?: boolean}} Instance
 * @typedef {{from: string, until: string, days?: string[], timeZone?: string, minimum: number, maximum?: number}} TimeSpan
 * @typedef {{metric?: string, target?: number, isPercent?: boolean, minimum: number, maximum: number, schedules?: TimeSpan[],
 *   windowMilliseconds: number, graceMilliseconds: number, upCooldownMilliseconds: number, downCooldownMilliseconds: number}} Scaling
 * @typedef {{name: string, components: string[], place?: {kind: string, by: string}, scale?: Scaling,
 *   heal?: {afterMilliseconds: number, restarts: number, replacements: number, brakePercent: number}}} Policy
 * @typedef {{name: string, count: number, environment: Values, secrets?: {variable: string, source: string, location: string}[],
 *   container?: {exposedPorts?: object[], portsForRoutes?: object[]},
 *   volumes?: {name: string}[], ports?: object[], health?: {kind: string, path?: string}, isJob?: boolean, schedule?: object,
 *   runsLifecycle?: boolean}} Component
 * @typedef {{components: Component[], policies?: Policy[], revision?: Note, inputs: Values,
 *   givenInputs?: string[], settings?: TrialSettings}} Specification
 * @typedef {{name: string, organisation: string, launch: number, revision: number, wanted?: {state: string}, state?: Progress,
 *   addresses?: string[], copyOf?: string, live?: Release}} Summary
 * @typedef {Summary & {specification: Specification, counts: Record<string, number>, outputs?: Values, instances: Instance[],
 *   rollbackTo?: number, canCancel?: boolean}} Assembly
 * @typedef {Summary & {running: number, completed?: number, instances: number, tone: string, latest?: TimelineEntry}} Row
 * @typedef {{id: string, assembly: string, time: string, kind: string, tone: string, text: string, by?: string, verified?: boolean,
 *   changes?: Change[], lastLines?: string[], instance?: string, node?: string, revision?: number,
 *   cause?: {kind: string}}} TimelineEntry
 * @typedef {{severity?: string, topic: string, assembly?: string, instance?: string, node?: string, text: string, next: string,
 *   nodes?: Values, lastLines?: string[], more?: number, steps?: NextStep[], cause?: {kind: string}}} ClusterProblem
 * @typedef {{millicores: number, memoryBytes: number}} Room
 * @typedef {{record: {name: string, address: string, zone?: string, labels: Values, capacity: Room, version: string,
 *   fullDisk?: {path: string, lacksInodes: boolean}, system?: {build: string, needsReboot?: boolean}}, up: boolean,
 *   drain?: {since: string, by?: string}, used: Room, instances: number}} Machine
 * @typedef {{problems: ClusterProblem[], assemblies: Row[], nodes: Machine[], recent: TimelineEntry[],
 *   activities?: Activity[]}} Overview
 * @typedef {Partial<Overview> & {touched: string[], removed?: string[], removedNodes?: string[], removedActivities?: string[]}} News
 *
 * @typedef {{id?: string | number, instance: string, node: string, time: string, stream: string, level?: string, text: string,
 *   unfinished?: boolean}} Line
 * @typedef {{component: string, metric: string, points: number[][]}} Series
 * @typedef {{stepMilliseconds: number, series: Series[], latest: Record<string, Record<string, number> | undefined>,
 *   gaps: string[]}} Feedback
 * @typedef {{time: string, policy: string, text: string}} Decision
 * @typedef {{policy: Policy, count?: number, hindrance?: string, lastDecision?: Decision, text: string}} PolicyStatus
 * @typedef {{from: string, until: string, decisions: Decision[], warnings: string[], gaps: string[]}} Replay
 * @typedef {{assembly: string, name: string, organisation: string, updatedAt: string, by?: string}} Secret
 * @typedef {{kind: string, directory: string, instance: string, node: string, bytes?: number, since: string, until?: string,
 *   state: string}} Volume
 * @typedef {{name: string, waiting: number, open: number, givenUp: number}} Group
 * @typedef {{assembly: string, queue: {name: string, first: number, next: number, bytes: number, groups: Group[]},
 *   givenUp: Record<string, {position: number, attempts: number, reason: string}[] | undefined>}} Queue
 * @typedef {{id: string, time: string, action: string, subject: string, state: string, by?: string, verified?: boolean,
 *   reason?: string}} Order
 *
 * @typedef {{email: string, name: string, admin: boolean, disabled: boolean, hasPassword: boolean, lastLoginAt?: string,
 *   hasSecondFactor?: boolean, hasIdentity?: boolean, lastSignOnAt?: string, signOnHasLapsed?: boolean, needsSecondFactor?: boolean,
 *   hasFormerProvider?: boolean, sponsor?: string, suspendedFrom?: string, organisations: {name: string, role: string}[]}} Person
 * @typedef {{name: string, createdAt: string, role?: string}} Organisation
 * @typedef {{millicores: number, memoryBytes: number, instances: number, machines: number}} Usage
 * @typedef {{name: string, needsPermissions: boolean, permissions: string[], quota: Partial<Usage & {routes: number}>,
 *   usage: Usage, routes?: number, assemblies: {assembly: string, usage: Usage, lacks: string[]}[]}} OrganisationStatus
 * @typedef {{email: string, name: string, role: string}} Member
 * @typedef {{id: string, name: string, signs: boolean, expiresAt?: string, lastUsedAt?: string, assemblies?: string[],
 *   verbs?: string[], organisations?: Record<string, string>, warning?: string}} Key
 * @typedef {{id: string, name: string, type: string, fingerprint: string}} SSHKey
 * @typedef {{organisation: string, name: string, description: string, format: string, by: string, updatedAt: string,
 *   isShipped?: boolean}} Entry
 * @typedef {{id: number, time: string, by: string, action: string, subject?: string, organisation?: string, address?: string,
 *   detail?: string, outcome: string, keyName?: string}} Deed
 */
