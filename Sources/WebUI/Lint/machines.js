// The gateway's answers about clouds, pools and machines. Like shapes.js, this file is global, and only tsc reads it.

/**
 * @typedef {{name: string, kind: string, settings: Values, account?: string}} Cloud
 * @typedef {{cloud: Cloud, hasCredentials: boolean, pools: string[]}} CloudSummary
 * @typedef {{name: string, help: string, isSecret: boolean}} CloudSetting
 * @typedef {{kind: string, settings: CloudSetting[]}} CloudKind
 * @typedef {{kinds: CloudKind[], storesCredentials: boolean}} CloudKinds
 * @typedef {{size: string, image: string, diskBytes?: number, labels: Values, mayVote: boolean, isPublic?: boolean, services: string[]}} MachineTemplate
 * @typedef {{name: string, cloud: string, minimum: number, maximum: number, zones: string[], template: MachineTemplate, capacity: Room,
 *   idleSeconds: number, joinSeconds: number, lostSeconds: number, generation: number}} Pool
 * @typedef {{time: string, console?: string[]}} MachineFailure
 * @typedef {{pool: Pool, counts: Record<string, number>, status: {failures: MachineFailure[], brakedAt?: number}, problem?: string,
 *   failures: string[]}} PoolSummary
 * @typedef {{summary: PoolSummary, machines: PoolMachine[], effects: string[]}} PoolDetail
 * @typedef {{machine: {name: string, pool: string, cloud: string, state: string, created: string, template: MachineTemplate, id?: string,
 *   zone?: string, address?: string, publicAddress?: string, failure?: MachineFailure}, reason: string, note?: string, up: boolean,
 *   instances: string[], volumes: string[], losses: string[]}} PoolMachine
 */
