#cloud-config
# User data for any number of Debian 12 or 13 VMs that reach each other. Fill in the five values; all VMs get the same file.
package_update: true
packages: [ca-certificates, curl]
runcmd:
  - |
    set -eu
    discovery_url='DISCOVERY_URL'    # from: gulpctl discovery new --secure --size 3, or gulpctl join-url
    gulpd_url='GULPD_URL'            # where you serve the package gulpd of: make deb
    gulpd_sha256='GULPD_SHA256'      # from: sha256sum gulpd_*.deb
    megam_url='MEGAM_URL'            # where you serve the package megam, which has the engine
    megam_sha256='MEGAM_SHA256'      # from: sha256sum megam_*.deb

    # install_package NAME URL SHA256
    install_package() {
      package=/var/cache/apt/archives/$1.deb
      curl --fail --silent --show-error --location --retry 10 --retry-all-errors --output "$package" "$2"
      echo "$3  $package" | sha256sum --check
      DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install --yes "$package"
    }
    install_package gulpd "$gulpd_url" "$gulpd_sha256"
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
    # Without an engine nothing is launched or healed. One of them leads. A worker has no credentials for one.
    case $discovery_url in
    *'#worker.'*) ;;
    *)
      install_package megam "$megam_url" "$megam_sha256"
      systemctl enable --now megamd
      ;;
    esac
