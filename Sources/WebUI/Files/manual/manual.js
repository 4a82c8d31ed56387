// The manual. Its pages come from the gateway, so they fit its release and need no internet.

import { manualLink } from "../base/address.js";
import { noAnswer, path, request } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { empty, head, link, loaded } from "../parts/layout.js";
import { markdown } from "./markdown.js";

/** @param {Visit} visit @returns {Draw} */
export function manualView({ signal, name, query }) {
  const page = name || "README";
  // The gateway has the manual's own pages, without their folders. Links to decisions, sources and other sites stay text.
  const resolve = (/** @type {string} */ target) => {
    const match = /^(?:(?:\.\.\/)?(?:(?!decisions\/)[a-z]+\/)?([\w.-]+)\.md)?(?:#(.*))?$/.exec(target);
    return match ? manualLink(match[1] ?? page, match[2]) : undefined;
  };
  const created = (/** @type {HTMLElement} */ article) => {
    document.title = `${article.querySelector("h1")?.textContent} · megam`;
    const heading = [...article.querySelectorAll("[data-anchor]")].find(each => each.getAttribute("data-anchor") === query.get("at"));
    heading?.scrollIntoView();
  };
  const article = new Resource(signal, async () => {
    const text = await (await request(path`../docs/${page}.md`)).text().catch(noAnswer);
    return h("article.manual", { created }, markdown(text, resolve));
  }, 0);
  const index = link("#/manual", "All pages of the manual");
  return () => article.problem?.status === 404
    ? [head("Not found"), empty(`The manual has no page ${page}. `, index)]
    : [name && h("div.small", {}, index), loaded(article, "the manual", value => value)];
}
