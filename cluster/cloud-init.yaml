#cloud-config
# User data for any number of Debian 12 or 13 VMs that reach each other. Fill in the three values; all VMs get the same file.
package_update: true
packages: [ca-certificates, curl]
runcmd:
  - |
    set -eu
    discovery_url='DISCOVERY_URL'    # from: gulpctl discovery new --secure --size 3, or gulpctl join-url
    package_url='PACKAGE_URL'        # where you serve the package gulpd of: make deb
    package_sha256='PACKAGE_SHA256'  # from: sha256sum gulpd_*.deb

    package=/var/cache/apt/archives/gulpd.deb
    curl --fail --silent --show-error --location --retry 10 --retry-all-errors --output $package "$package_url"
    echo "$package_sha256  $package" | sha256sum --check
    DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install --yes $package
    # podman, restic, git, HAProxy and WireGuard. Leave --dedicated out if the image has a Docker or podman that must stay as it is.
    engine=$(gulp-setup --dedicated)
    # Not every cloud has zones.
    fact() { cloud-init query "$1" | grep -vxE 'null|None|' || true; }
    if [ "$(fact v1.platform)" = azure ]; then
      # There, cloud-init's availability_zone is the fault domain. Azure numbers the zones within each region.
      zone=$(fact ds.meta_data.imds.compute.zone)
      zone=${zone:+$(fact v1.region)-$zone}
    else
      zone=$(fact v1.availability_zone)
    fi
    # As an argument, the URL's secret would show in the list of processes.
    echo "$discovery_url" | gulp-join --container-engine "$engine" ${zone:+--zone "$zone"} -
