# A server at each site connects as a leaf node. Only the subjects of that site cross the link, whatever its clients do.
#
#   cotalctl apply leaf-node.yaml
#   cotalctl mint gateway --set site=oslo -o oslo.creds
#   cotalctl broker run --leafnodes 127.0.0.1:7422
#
# In the configuration of the site's server:
#
#   leafnodes { remotes: [{url: "nats-leaf://127.0.0.1:7422", credentials: "oslo.creds"}] }
policy: sites
profiles:
  gateway:
    publish: sites.{site}.up.>            # from the site to the center
    subscribe: sites.{site}.down.>        # from the center to the site
    connection_types: leafnode
  center:
    subscribe: sites.*.up.>
    publish: sites.*.down.>
tests:
  gateway.oslo:
    can: [publish sites.oslo.up.status, subscribe sites.oslo.down.>]
    cannot: [publish sites.rome.>, subscribe sites.rome.>]
