// The gateway's answers about incidents, channels and losses. Like shapes.js, this file is global, and only tsc reads it.

/**
 * @typedef {{id: number, kind: string, name?: string, organisation?: string, title: string, text: string, next: string,
 *   lastLines: string[], affected: {assembly: string, text: string, next: string}[], openedAt: string, recoveredAt?: string, closedAt?: string,
 *   relapses: number, silencedUntil?: string, silencedBy?: string, steps: NextStep[]}} Incident
 * @typedef {{name: string, organisation?: string, kind: string, host: string, to?: string[], everySeconds?: number, clusterOnly: boolean,
 *   waiting: number, status: {deliveredAt?: string, failure?: string, dropped: number}}} Channel
 * @typedef {{nodes: number, nodesUp: number, addresses: string[], domain?: string, incidents: Incident[], channels: number,
 *   failingChannels: string[], withoutBackup?: string[], addressProblems?: string[], drills?: Drill[],
 *   backups: {instance?: string, time?: string, hasFailed: boolean, isOwn?: boolean, isBehind?: boolean}[],
 *   outlook?: {summary: string, risks: {node: string, text: string}[]}}} ClusterStatus
 * @typedef {{voters: number, votersLeft: number, keepsQuorum: boolean, keepsEngine: boolean, keepsDoor: boolean, deadAddresses: string[],
 *   moves: {instance: string, to: string}[], stranded: {instance: string, text: string, getsMachine: boolean}[],
 *   machines: {pool: string, size: string, count: number}[], routes: {address: string, staysDark: boolean}[],
 *   volumes: {volume: string, lastBackup?: string, hours: number}[], backups: string[], copies?: string[]}} LossForecast
 */
