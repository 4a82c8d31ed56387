// The gateway's answers about sessions and sign-on. Like shapes.js, this file is global, and only tsc reads it.

/**
 * @typedef {{id: string, createdAt: string, expiresAt: string, isCurrent: boolean, way?: string, address?: string,
 *   client?: string}} ListedSession
 * @typedef {{group: string, organisation?: string, role?: string, admin?: boolean}} GroupRule
 * @typedef {{issuer: string, clientID: string, name?: string, groupsClaim?: string, groups?: GroupRule[], scopes?: string[],
 *   audiences?: string[], allowsHTTP?: boolean, authority?: string, omitsGroupsScope?: boolean,
 *   matchesEmails?: boolean, checksSecondFactor?: boolean}} IdentityProvider
 * @typedef {{isSwitchedOn: boolean, policy: {secondFactor: string, passwords: string, lapsed?: string}, provider?: IdentityProvider,
 *   redirectURL: string}} SignOnSettings
 */
