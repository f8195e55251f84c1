// Package interop tests cotalctl with stock NATS programs. The tests build nats, nats-server and nsc from their released sources, and
// cotalctl from the parent module, and run all four as processes. It is a separate module because the nats command has hundreds of
// dependencies that cotalctl must not have.
package interop
