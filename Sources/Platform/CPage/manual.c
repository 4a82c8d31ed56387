// The pages of the manual, which the page shows without the internet. A test finds one that is forgotten.
// A page's address leaves its section out, so a link to it lasts when the page moves.

#include "CPage.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const page_file files[] = {
    {"docs/ARCHITECTURE.md", (const unsigned char[]){
#embed "../../../docs/ARCHITECTURE.md"
    , 0}},
    {"docs/README.md", (const unsigned char[]){
#embed "../../../docs/README.md"
    , 0}},
    {"docs/accounts.md", (const unsigned char[]){
#embed "../../../docs/operate/accounts.md"
    , 0}},
    {"docs/assemblies.md", (const unsigned char[]){
#embed "../../../docs/reference/assemblies.md"
    , 0}},
    {"docs/backups.md", (const unsigned char[]){
#embed "../../../docs/operate/backups.md"
    , 0}},
    {"docs/bindings.md", (const unsigned char[]){
#embed "../../../docs/reference/bindings.md"
    , 0}},
    {"docs/booting.md", (const unsigned char[]){
#embed "../../../docs/operate/booting.md"
    , 0}},
    {"docs/camp.md", (const unsigned char[]){
#embed "../../../docs/reference/camp.md"
    , 0}},
    {"docs/causes.md", (const unsigned char[]){
#embed "../../../docs/reference/causes.md"
    , 0}},
    {"docs/certificates.md", (const unsigned char[]){
#embed "../../../docs/reference/certificates.md"
    , 0}},
    {"docs/chaos.md", (const unsigned char[]){
#embed "../../../docs/internals/chaos.md"
    , 0}},
    {"docs/clouds.md", (const unsigned char[]){
#embed "../../../docs/operate/clouds.md"
    , 0}},
    {"docs/clusters.md", (const unsigned char[]){
#embed "../../../docs/operate/clusters.md"
    , 0}},
    {"docs/commands.md", (const unsigned char[]){
#embed "../../../docs/reference/commands.md"
    , 0}},
    {"docs/compatibility.md", (const unsigned char[]){
#embed "../../../docs/reference/compatibility.md"
    , 0}},
    {"docs/components.md", (const unsigned char[]){
#embed "../../../docs/reference/components.md"
    , 0}},
    {"docs/compose.md", (const unsigned char[]){
#embed "../../../docs/reference/compose.md"
    , 0}},
    {"docs/concepts.md", (const unsigned char[]){
#embed "../../../docs/start/concepts.md"
    , 0}},
    {"docs/connecting.md", (const unsigned char[]){
#embed "../../../docs/operate/connecting.md"
    , 0}},
    {"docs/containers.md", (const unsigned char[]){
#embed "../../../docs/reference/containers.md"
    , 0}},
    {"docs/cron.md", (const unsigned char[]){
#embed "../../../docs/guides/cron.md"
    , 0}},
    {"docs/data-model.md", (const unsigned char[]){
#embed "../../../docs/internals/data-model.md"
    , 0}},
    {"docs/database.md", (const unsigned char[]){
#embed "../../../docs/guides/database.md"
    , 0}},
    {"docs/debugging.md", (const unsigned char[]){
#embed "../../../docs/guides/debugging.md"
    , 0}},
    {"docs/deploy.md", (const unsigned char[]){
#embed "../../../docs/guides/deploy.md"
    , 0}},
    {"docs/developing.md", (const unsigned char[]){
#embed "../../../docs/developing.md"
    , 0}},
    {"docs/discovery.md", (const unsigned char[]){
#embed "../../../docs/operate/discovery.md"
    , 0}},
    {"docs/domains.md", (const unsigned char[]){
#embed "../../../docs/guides/domains.md"
    , 0}},
    {"docs/environment.md", (const unsigned char[]){
#embed "../../../docs/guides/environment.md"
    , 0}},
    {"docs/exec.md", (const unsigned char[]){
#embed "../../../docs/reference/exec.md"
    , 0}},
    {"docs/files.md", (const unsigned char[]){
#embed "../../../docs/reference/files.md"
    , 0}},
    {"docs/from-0.1.md", (const unsigned char[]){
#embed "../../../docs/upgrading/from-0.1.md"
    , 0}},
    {"docs/from-0.2.md", (const unsigned char[]){
#embed "../../../docs/upgrading/from-0.2.md"
    , 0}},
    {"docs/from-0.3.md", (const unsigned char[]){
#embed "../../../docs/upgrading/from-0.3.md"
    , 0}},
    {"docs/from-0.4.md", (const unsigned char[]){
#embed "../../../docs/upgrading/from-0.4.md"
    , 0}},
    {"docs/gateway.md", (const unsigned char[]){
#embed "../../../docs/reference/gateway.md"
    , 0}},
    {"docs/glossary.md", (const unsigned char[]){
#embed "../../../docs/reference/glossary.md"
    , 0}},
    {"docs/images.md", (const unsigned char[]){
#embed "../../../docs/reference/images.md"
    , 0}},
    {"docs/incidents.md", (const unsigned char[]){
#embed "../../../docs/operate/incidents.md"
    , 0}},
    {"docs/inputs.md", (const unsigned char[]){
#embed "../../../docs/reference/inputs.md"
    , 0}},
    {"docs/install.md", (const unsigned char[]){
#embed "../../../docs/start/install.md"
    , 0}},
    {"docs/libraries.md", (const unsigned char[]){
#embed "../../../docs/reference/libraries.md"
    , 0}},
    {"docs/limits.md", (const unsigned char[]){
#embed "../../../docs/reference/limits.md"
    , 0}},
    {"docs/local.md", (const unsigned char[]){
#embed "../../../docs/start/local.md"
    , 0}},
    {"docs/logins.md", (const unsigned char[]){
#embed "../../../docs/operate/logins.md"
    , 0}},
    {"docs/logs-and-health.md", (const unsigned char[]){
#embed "../../../docs/operate/logs-and-health.md"
    , 0}},
    {"docs/member.md", (const unsigned char[]){
#embed "../../../docs/internals/member.md"
    , 0}},
    {"docs/members.md", (const unsigned char[]){
#embed "../../../docs/operate/members.md"
    , 0}},
    {"docs/messaging.md", (const unsigned char[]){
#embed "../../../docs/reference/messaging.md"
    , 0}},
    {"docs/monitoring.md", (const unsigned char[]){
#embed "../../../docs/operate/monitoring.md"
    , 0}},
    {"docs/names.md", (const unsigned char[]){
#embed "../../../docs/reference/names.md"
    , 0}},
    {"docs/operating.md", (const unsigned char[]){
#embed "../../../docs/operate/operating.md"
    , 0}},
    {"docs/page.md", (const unsigned char[]){
#embed "../../../docs/reference/page.md"
    , 0}},
    {"docs/performance.md", (const unsigned char[]){
#embed "../../../docs/internals/performance.md"
    , 0}},
    {"docs/policies.md", (const unsigned char[]){
#embed "../../../docs/reference/policies.md"
    , 0}},
    {"docs/pools.md", (const unsigned char[]){
#embed "../../../docs/operate/pools.md"
    , 0}},
    {"docs/postgres.md", (const unsigned char[]){
#embed "../../../docs/guides/postgres.md"
    , 0}},
    {"docs/primaries.md", (const unsigned char[]){
#embed "../../../docs/reference/primaries.md"
    , 0}},
    {"docs/provisioners.md", (const unsigned char[]){
#embed "../../../docs/operate/provisioners.md"
    , 0}},
    {"docs/proxies.md", (const unsigned char[]){
#embed "../../../docs/operate/proxies.md"
    , 0}},
    {"docs/raft.md", (const unsigned char[]){
#embed "../../../docs/internals/raft.md"
    , 0}},
    {"docs/recovery.md", (const unsigned char[]){
#embed "../../../docs/operate/recovery.md"
    , 0}},
    {"docs/releases.md", (const unsigned char[]){
#embed "../../../docs/guides/releases.md"
    , 0}},
    {"docs/routes.md", (const unsigned char[]){
#embed "../../../docs/reference/routes.md"
    , 0}},
    {"docs/scaling.md", (const unsigned char[]){
#embed "../../../docs/guides/scaling.md"
    , 0}},
    {"docs/schedules.md", (const unsigned char[]){
#embed "../../../docs/reference/schedules.md"
    , 0}},
    {"docs/secrets.md", (const unsigned char[]){
#embed "../../../docs/reference/secrets.md"
    , 0}},
    {"docs/securing.md", (const unsigned char[]){
#embed "../../../docs/operate/securing.md"
    , 0}},
    {"docs/security.md", (const unsigned char[]){
#embed "../../../docs/security.md"
    , 0}},
    {"docs/self-repair.md", (const unsigned char[]){
#embed "../../../docs/operate/self-repair.md"
    , 0}},
    {"docs/network.md", (const unsigned char[]){
#embed "../../../docs/operate/network.md"
    , 0}},
    {"docs/servers.md", (const unsigned char[]){
#embed "../../../docs/operate/servers.md"
    , 0}},
    {"docs/snapshots.md", (const unsigned char[]){
#embed "../../../docs/operate/snapshots.md"
    , 0}},
    {"docs/storage.md", (const unsigned char[]){
#embed "../../../docs/internals/storage.md"
    , 0}},
    {"docs/store.md", (const unsigned char[]){
#embed "../../../docs/reference/store.md"
    , 0}},
    {"docs/team.md", (const unsigned char[]){
#embed "../../../docs/guides/team.md"
    , 0}},
    {"docs/tls.md", (const unsigned char[]){
#embed "../../../docs/operate/tls.md"
    , 0}},
    {"docs/tosca.md", (const unsigned char[]){
#embed "../../../docs/reference/tosca.md"
    , 0}},
    {"docs/troubleshooting.md", (const unsigned char[]){
#embed "../../../docs/operate/troubleshooting.md"
    , 0}},
    {"docs/tutorial.md", (const unsigned char[]){
#embed "../../../docs/start/tutorial.md"
    , 0}},
    {"docs/updates.md", (const unsigned char[]){
#embed "../../../docs/reference/updates.md"
    , 0}},
    {"docs/upgrade.md", (const unsigned char[]){
#embed "../../../docs/upgrading/upgrade.md"
    , 0}},
    {"docs/v2.md", (const unsigned char[]){
#embed "../../../docs/reference/v2.md"
    , 0}},
    {"docs/volumes.md", (const unsigned char[]){
#embed "../../../docs/reference/volumes.md"
    , 0}},
    {"docs/walkthrough.md", (const unsigned char[]){
#embed "../../../docs/start/walkthrough.md"
    , 0}},
};

const page_file *manual_files(size_t *count) {
    *count = sizeof files / sizeof *files;
    return files;
}
