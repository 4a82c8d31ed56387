// The calls about a git source, and the address of its view.

import { change, path, withQuery } from "../base/api.js";
import { onNewGateway } from "../deployments/calls.js";

/** @typedef {{assembly: string, organisation?: string}} SourceName */

/**
 * With `after`, the view waits for the deployment that was just ordered, and then opens it.
 * @param {SourceName} source @param {number} [after] That deployment's number is higher than this.
 */
export const gitLink = ({ assembly, organisation }, after) =>
  withQuery(path`#/git/${assembly}`, { organisation, follow: after !== undefined, after });

/** @param {SourceName} source */
export const gitAddress = ({ assembly, organisation }, part = "") => withQuery(path`git/${assembly}` + part, { organisation });

/** @template T @param {() => Promise<T>} send */
export const onGitGateway = send => onNewGateway(send, "git sources and previews");

/** @param {SourceName} source @param {object} fields @returns {Promise<GitDetail>} */
export const changeSource = ({ assembly, organisation }, fields) =>
  onGitGateway(() => change("PUT", path`git/${assembly}`, { ...fields, organisation }));
