// Package socket is the WebSocket of a CBQS broker: handshakes and sessions (CIP-39 §7), frames and their deadlines (§11.1),
// subscriptions and credit (§11.2), and the delivered rate of answers (§13). Package queue serves all other requests.
//
// A connection has one goroutine that reads and one that writes, and one for each session and subscription; a request has none.
// All frames leave through one queue, in which a subscription has at most one turn. The reader stops while too many requests
// lack an answer that was written, so a peer that does not read holds a bounded amount of memory.
package socket
