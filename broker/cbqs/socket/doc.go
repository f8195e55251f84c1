// Package socket is the WebSocket binding of a CBQS broker: sessions (CIP-39 §7), frames and their deadlines (§11.1), subscriptions and
// credit (§11.2), and the delivered rate of answers (§13). Package queue serves all other requests. Start in handler.go.
//
// A connection has one reader goroutine, one writer, and one goroutine per session and subscription. All frames leave through one queue, in
// which a subscription has at most one turn. The reader pauses while too many answers are unwritten, which bounds the memory used by a peer
// that does not read.
package socket
