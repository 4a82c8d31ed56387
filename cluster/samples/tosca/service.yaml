tosca_definitions_version: tosca_simple_yaml_1_3

metadata:
  template_name: site

description: >
  nginx on one node, in front of two or three Python servers. The nodes need nginx and python3.
  `megam show site` has the URL, and load.py makes the policy add a server.

relationship_types:
  Balances:
    derived_from: tosca.relationships.RoutesTo
    interfaces:
      Configure:
        inputs:
          ADDRESS: {get_attribute: [SOURCE, http, ip_address]}
          BACKEND: {concat: [{get_attribute: [TARGET, http, ip_address]}, ":", {get_attribute: [TARGET, http, port]}]}
        operations:
          add_target: front/add_target.sh
          remove_target: front/remove_target.sh

node_types:
  Server:
    derived_from: tosca.nodes.SoftwareComponent
    capabilities:
      http: tosca.capabilities.Endpoint
    interfaces:
      Standard:
        inputs:
          ADDRESS: {get_attribute: [HOST, private_address]}

  Nginx:
    derived_from: Server
    attributes:
      release: {type: string}
    requirements:
      - backend: {capability: tosca.capabilities.Endpoint, node: Server, relationship: Balances}

topology_template:
  inputs:
    port: {type: integer, default: 8090}
    greeting: {type: string, default: Hello}
    cooldown: {type: scalar-unit.time, default: 20 s}

  node_templates:
    front:
      type: tosca.nodes.Compute

    web:
      type: tosca.nodes.Compute
      capabilities:
        host:
          properties: {mem_size: 64 MiB}
        scalable:
          properties: {min_instances: 2, max_instances: 3}

    nginx:
      type: Nginx
      capabilities:
        http:
          properties: {port: {get_input: port}}
      requirements:
        - host: front
        - backend: app
      artifacts:
        functions: front/nginx.sh
      interfaces:
        Standard:
          operations:
            create:
              implementation: front/create.sh
              outputs: {RELEASE: [SELF, release]}
            start: front/start.sh
            stop: front/stop.sh

    # Its endpoint has no port, so the agent chooses one.
    app:
      type: Server
      requirements:
        - host: web
      artifacts:
        program: {type: tosca.artifacts.File, file: web/app.py, deploy_path: app/main.py}
      interfaces:
        Standard:
          operations:
            configure:
              implementation: web/configure.sh
              inputs: {GREETING: {get_input: greeting}}
            start: web/start.sh

  policies:
    - own_nodes:
        type: tosca.policies.Placement
        targets: [front, web]
        properties: {spread: node}
    - follow_load:
        type: tosca.policies.Scaling
        targets: [web]
        properties:
          metric: requests  # a second, as app.py reports them
          target: 5
          window: 3 s
          grace: 1 s
          cooldown: {get_input: cooldown}

  outputs:
    url:
      value: {concat: ["http://", {get_attribute: [front, public_address]}, ":", {get_input: port}, /]}
    nginx:
      value: {get_attribute: [nginx, release]}
