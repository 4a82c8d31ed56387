// The files of the page. A new file needs its entry here; a test finds one that is forgotten.
// The compiler reports each #embed as a dependency, so an edited file is built in again.

#include "CPage.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const page_file files[] = {
    {"accounts/keys.js", (const unsigned char[]){
#embed "../Page/Files/accounts/keys.js"
    , 0}},
    {"accounts/login.js", (const unsigned char[]){
#embed "../Page/Files/accounts/login.js"
    , 0}},
    {"accounts/organisations.js", (const unsigned char[]){
#embed "../Page/Files/accounts/organisations.js"
    , 0}},
    {"accounts/people.js", (const unsigned char[]){
#embed "../Page/Files/accounts/people.js"
    , 0}},
    {"app.js", (const unsigned char[]){
#embed "../Page/Files/app.js"
    , 0}},
    {"assembly/actions.js", (const unsigned char[]){
#embed "../Page/Files/assembly/actions.js"
    , 0}},
    {"assembly/assembly.js", (const unsigned char[]){
#embed "../Page/Files/assembly/assembly.js"
    , 0}},
    {"assembly/backups.js", (const unsigned char[]){
#embed "../Page/Files/assembly/backups.js"
    , 0}},
    {"assembly/graphs.js", (const unsigned char[]){
#embed "../Page/Files/assembly/graphs.js"
    , 0}},
    {"assembly/instances.js", (const unsigned char[]){
#embed "../Page/Files/assembly/instances.js"
    , 0}},
    {"assembly/log.js", (const unsigned char[]){
#embed "../Page/Files/assembly/log.js"
    , 0}},
    {"assembly/past.js", (const unsigned char[]){
#embed "../Page/Files/assembly/past.js"
    , 0}},
    {"assembly/policies.js", (const unsigned char[]){
#embed "../Page/Files/assembly/policies.js"
    , 0}},
    {"assembly/policy-form.js", (const unsigned char[]){
#embed "../Page/Files/assembly/policy-form.js"
    , 0}},
    {"assembly/runs.js", (const unsigned char[]){
#embed "../Page/Files/assembly/runs.js"
    , 0}},
    {"assembly/schedules.js", (const unsigned char[]){
#embed "../Page/Files/assembly/schedules.js"
    , 0}},
    {"assembly/status.js", (const unsigned char[]){
#embed "../Page/Files/assembly/status.js"
    , 0}},
    {"assembly/workflows.js", (const unsigned char[]){
#embed "../Page/Files/assembly/workflows.js"
    , 0}},
    {"base/address.js", (const unsigned char[]){
#embed "../Page/Files/base/address.js"
    , 0}},
    {"base/api.js", (const unsigned char[]){
#embed "../Page/Files/base/api.js"
    , 0}},
    {"base/draw.js", (const unsigned char[]){
#embed "../Page/Files/base/draw.js"
    , 0}},
    {"base/live.js", (const unsigned char[]){
#embed "../Page/Files/base/live.js"
    , 0}},
    {"base/resource.js", (const unsigned char[]){
#embed "../Page/Files/base/resource.js"
    , 0}},
    {"base/session.js", (const unsigned char[]){
#embed "../Page/Files/base/session.js"
    , 0}},
    {"base/stream.js", (const unsigned char[]){
#embed "../Page/Files/base/stream.js"
    , 0}},
    {"base/words.js", (const unsigned char[]){
#embed "../Page/Files/base/words.js"
    , 0}},
    {"console/command.js", (const unsigned char[]){
#embed "../Page/Files/console/command.js"
    , 0}},
    {"console/console.css", (const unsigned char[]){
#embed "../Page/Files/console/console.css"
    , 0}},
    {"console/console.js", (const unsigned char[]){
#embed "../Page/Files/console/console.js"
    , 0}},
    {"console/keys.js", (const unsigned char[]){
#embed "../Page/Files/console/keys.js"
    , 0}},
    {"console/screen.js", (const unsigned char[]){
#embed "../Page/Files/console/screen.js"
    , 0}},
    {"console/terminal.js", (const unsigned char[]){
#embed "../Page/Files/console/terminal.js"
    , 0}},
    {"icon.svg", (const unsigned char[]){
#embed "../Page/Files/icon.svg"
    , 0}},
    {"incidents/channels.js", (const unsigned char[]){
#embed "../Page/Files/incidents/channels.js"
    , 0}},
    {"incidents/incidents.js", (const unsigned char[]){
#embed "../Page/Files/incidents/incidents.js"
    , 0}},
    {"incidents/status.js", (const unsigned char[]){
#embed "../Page/Files/incidents/status.js"
    , 0}},
    {"index.html", (const unsigned char[]){
#embed "../Page/Files/index.html"
    , 0}},
    {"look.css", (const unsigned char[]){
#embed "../Page/Files/look.css"
    , 0}},
    {"machines/clouds.js", (const unsigned char[]){
#embed "../Page/Files/machines/clouds.js"
    , 0}},
    {"machines/clusters.js", (const unsigned char[]){
#embed "../Page/Files/machines/clusters.js"
    , 0}},
    {"machines/frame.js", (const unsigned char[]){
#embed "../Page/Files/machines/frame.js"
    , 0}},
    {"machines/machines.js", (const unsigned char[]){
#embed "../Page/Files/machines/machines.js"
    , 0}},
    {"machines/pools.js", (const unsigned char[]){
#embed "../Page/Files/machines/pools.js"
    , 0}},
    {"manual/manual.js", (const unsigned char[]){
#embed "../Page/Files/manual/manual.js"
    , 0}},
    {"manual/markdown.js", (const unsigned char[]){
#embed "../Page/Files/manual/markdown.js"
    , 0}},
    {"parts/axes.js", (const unsigned char[]){
#embed "../Page/Files/parts/axes.js"
    , 0}},
    {"parts/dialog.js", (const unsigned char[]){
#embed "../Page/Files/parts/dialog.js"
    , 0}},
    {"parts/editor.js", (const unsigned char[]){
#embed "../Page/Files/parts/editor.js"
    , 0}},
    {"parts/forms.js", (const unsigned char[]){
#embed "../Page/Files/parts/forms.js"
    , 0}},
    {"parts/graph.js", (const unsigned char[]){
#embed "../Page/Files/parts/graph.js"
    , 0}},
    {"parts/layout.js", (const unsigned char[]){
#embed "../Page/Files/parts/layout.js"
    , 0}},
    {"parts/lines.js", (const unsigned char[]){
#embed "../Page/Files/parts/lines.js"
    , 0}},
    {"parts/outages.js", (const unsigned char[]){
#embed "../Page/Files/parts/outages.js"
    , 0}},
    {"parts/parts.css", (const unsigned char[]){
#embed "../Page/Files/parts/parts.css"
    , 0}},
    {"parts/plan.js", (const unsigned char[]){
#embed "../Page/Files/parts/plan.js"
    , 0}},
    {"parts/source.js", (const unsigned char[]){
#embed "../Page/Files/parts/source.js"
    , 0}},
    {"parts/timeline.js", (const unsigned char[]){
#embed "../Page/Files/parts/timeline.js"
    , 0}},
    {"parts/troubles.js", (const unsigned char[]){
#embed "../Page/Files/parts/troubles.js"
    , 0}},
    {"routes.js", (const unsigned char[]){
#embed "../Page/Files/routes.js"
    , 0}},
    {"variables/anchors.js", (const unsigned char[]){
#embed "../Page/Files/variables/anchors.js"
    , 0}},
    {"variables/edits.js", (const unsigned char[]){
#embed "../Page/Files/variables/edits.js"
    , 0}},
    {"variables/entries.js", (const unsigned char[]){
#embed "../Page/Files/variables/entries.js"
    , 0}},
    {"variables/syntax.js", (const unsigned char[]){
#embed "../Page/Files/variables/syntax.js"
    , 0}},
    {"variables/variables.js", (const unsigned char[]){
#embed "../Page/Files/variables/variables.js"
    , 0}},
    {"variables/yaml.js", (const unsigned char[]){
#embed "../Page/Files/variables/yaml.js"
    , 0}},
    {"views/catalogue.js", (const unsigned char[]){
#embed "../Page/Files/views/catalogue.js"
    , 0}},
    {"views/data.js", (const unsigned char[]){
#embed "../Page/Files/views/data.js"
    , 0}},
    {"views/domain.js", (const unsigned char[]){
#embed "../Page/Files/views/domain.js"
    , 0}},
    {"views/doors.js", (const unsigned char[]){
#embed "../Page/Files/views/doors.js"
    , 0}},
    {"views/history.js", (const unsigned char[]){
#embed "../Page/Files/views/history.js"
    , 0}},
    {"views/launch.js", (const unsigned char[]){
#embed "../Page/Files/views/launch.js"
    , 0}},
    {"views/nodes.js", (const unsigned char[]){
#embed "../Page/Files/views/nodes.js"
    , 0}},
    {"views/overview.js", (const unsigned char[]){
#embed "../Page/Files/views/overview.js"
    , 0}},
    {"views/registries.js", (const unsigned char[]){
#embed "../Page/Files/views/registries.js"
    , 0}},
    {"views/rollout.js", (const unsigned char[]){
#embed "../Page/Files/views/rollout.js"
    , 0}},
    {"views/search.js", (const unsigned char[]){
#embed "../Page/Files/views/search.js"
    , 0}},
    {"views/secrets.js", (const unsigned char[]){
#embed "../Page/Files/views/secrets.js"
    , 0}},
};

const page_file *page_files(size_t *count) {
    *count = sizeof files / sizeof *files;
    return files;
}
