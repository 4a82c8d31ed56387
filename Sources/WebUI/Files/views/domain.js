// The cluster's domain, its DNS records, and the proxies in front of its doors.

import { change } from "../base/api.js";
import { h } from "../base/draw.js";
import { isAdmin } from "../base/session.js";
import { plain } from "../base/words.js";
import { ask, tell } from "../parts/dialog.js";
import { button, checkbox, field } from "../parts/forms.js";
import { aside, section, warning, webLink } from "../parts/layout.js";

/**
 * @typedef {{domain?: string, wildcardService: string, ending?: string, addresses: string[], page: string[], dns: string[],
 *   messages: string[], warnings?: string[], cloudFailure?: string, trustedProxies?: string[], proxyProtocol?: boolean}} Domain
 */

/** @param {string[]} [records] */
export const dnsRecords = records => records?.map(record => aside("In DNS: ", h("code", {}, record)));

/** @param {string} text */
export const listed = text => text.split(/[\s,]+/).filter(Boolean);

/** @param {Domain} present */
export function askDomain(present) {
  ask({
    title: "Change the domain",
    body: () => [
      field("Domain", "domain", { value: present.domain, placeholder: "none" }, "Routes without a host get their names below it."),
      field("Wildcard DNS service", "service", { value: present.wildcardService }, "It gives the names while there is no domain."),
      field("Trusted proxies", "proxies", { value: present.trustedProxies?.join(", "), placeholder: "none" },
        "The addresses and ranges of a balancer or CDN in front of the ingress nodes."),
      checkbox("They speak the PROXY protocol", "proxyProtocol", { checked: present.proxyProtocol }),
      present.page.length > 0 && aside(`This page moves to megam.DOMAIN at once. It also stays at ${present.page.at(-1)}.`),
    ],
    verb: "Save",
    async submit({ domain, service, proxies, proxyProtocol }) {
      const trustedProxies = listed(proxies);
      const settings = {
        domain: domain.trim() || undefined, wildcardService: service.trim() || undefined, trustedProxies,
        proxyProtocol: trustedProxies.length > 0 && Boolean(proxyProtocol),
      };
      tell("The domain is set.", await change("PUT", "domain", settings));
    },
  });
}

/** @param {Domain} domain */
export function drawDomain(domain) {
  const { ending, addresses, page, dns, messages, warnings = [], cloudFailure, trustedProxies } = domain;
  return section("Domain", [
    h("div.sheet.padded", {},
      ending ? ["A route without a host is named ", h("code", {}, `ASSEMBLY.${ending}`), "."] : "There is no domain.",
      addresses.length > 0 && aside(`The ingress nodes are at ${addresses.join(", ")}.`),
      trustedProxies && aside(`They trust the proxies at ${trustedProxies.join(", ")}.`),
      page.map(url => aside("This page: ", webLink(url))), dnsRecords(dns)),
    [...messages, ...warnings, cloudFailure].map(text => text && warning(plain(text))),
  ], isAdmin() && button("Change the domain…", () => askDomain(domain), { class: "slim" }));
}
