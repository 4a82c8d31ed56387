// The calls that start a deployment, and the address of its view.

import { Problem, path, withQuery } from "../base/api.js";

const triesOnOldGateways = 4;

/** @param {{organisation: string, assembly: string, number: number}} deployment */
export const deploymentLink = ({ organisation, assembly, number }) =>
  withQuery(path`#/deployments/${assembly}/${number}`, { organisation });

/** @param {Failure} problem */
export const isUnknownRoute = ({ status, subject }) => status === 404 && subject === "path";

/**
 * Makes a call that a gateway of release 0.4 lacks. During an upgrade, old and new gateways take turns.
 * @template T @param {() => Promise<T>} send @returns {Promise<T>}
 */
export async function onNewGateway(send, features = "deployments and settings") {
  for (let tries = 1; ; tries++) {
    try {
      return await send();
    } catch (error) {
      if (!isUnknownRoute(Problem.from(error))) throw error;
      const detail = `A gateway of this cluster is too old for ${features}. Finish the cluster's upgrade.`;
      if (tries === triesOnOldGateways) throw new Problem({ status: 404, detail, cause: { code: "not-found", subject: "path" } });
    }
  }
}
