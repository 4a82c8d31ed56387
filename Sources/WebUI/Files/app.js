// The start of the page, and the frame around each view.
//
//   base/      drawing, calls, streams, the session
//   parts/     pieces that several views use
//   the other folders have the views, which routes.js lists

import { drawCodeQuestion, drawLogin, drawPasswordOffer, useLink } from "./accounts/login.js";
import { returnFromProvider } from "./accounts/provider.js";
import { drawSecondFactorStep } from "./accounts/second-factor.js";
import { address } from "./base/address.js";
import { h, mount, redraw } from "./base/draw.js";
import { followCluster, live } from "./base/live.js";
import { session } from "./base/session.js";
import { closeDialog, drawDialog, drawNotice } from "./parts/dialog.js";
import { button } from "./parts/forms.js";
import { loaded, tabs } from "./parts/layout.js";
import { drawOutages } from "./parts/outages.js";
import { closeView, menuOf, openView } from "./routes.js";

/** @type {ReturnType<typeof openView> | undefined} */
let view;
/** @type {string | undefined} */
let reader;
let following = new AbortController();

function navigate() {
  const { section, query } = address();
  if (section === "login") {
    // The token must stay neither in the address bar nor behind the Back button.
    history.replaceState(null, "", "#/");
    const token = query.get("token");
    if (token) useLink(token);
  }
  closeDialog();
  view = reader ? openView() : undefined;
}

/**
 * Drops all that was loaded for the person before.
 * @param {string} [email]
 */
function changeReader(email) {
  reader = email;
  closeView();
  following.abort();
  following = new AbortController();
  if (email) followCluster(following.signal, () => session.refresh());
  navigate();
}

/**
 * Starts the keyboard and screen readers at a new view.
 * @param {HTMLElement} main
 */
function enter(main) {
  scrollTo(0, 0);
  (view ? main : main.querySelector("input"))?.focus({ preventScroll: true });
}

function drawPage() {
  const person = session.value;
  // The gateway would refuse every view to a person who still lacks a required second factor.
  const admitted = person?.needsSecondFactor ? undefined : person?.email;
  if (admitted !== reader) changeReader(admitted);
  const step = drawCodeQuestion() || person && drawSecondFactorStep(person);
  const isStale = live.parts.gateway === "away" || live.parts.store === "away";
  const menu = view && menuOf(view.place);
  return [
    h("header", {},
      button("Skip to the content", () => document.querySelector("main")?.focus(), { class: "skip" }),
      h("div.bar", {},
        h("a.brand", { href: "#/" }, h("img", { src: "icon.svg", alt: "" }), "megam"),
        menu && [tabs("Main", menu.groups, menu.group), h("a.quiet.small.reader", { href: "#/account", title: "Your account" }, reader)]),
      view && menu && menu.places.length > 1 && h("div.section-bar", {}, tabs("Section", menu.places, view.place)),
      person && drawPasswordOffer(person)),
    drawOutages(),
    h("main", { key: view?.key ?? String(person), class: isStale && "stale", tabindex: -1, created: enter },
      step || (view ? view.draw() : loaded(session, "the page", drawLogin))),
    drawDialog(),
    drawNotice(),
  ];
}

addEventListener("hashchange", navigate);
// Ages such as "2 min ago" change without any news.
setInterval(redraw, 20000);
returnFromProvider(useLink);
navigate();
mount(drawPage);
