// Package grants tests what the commands say about generated grants. It has only tests.
//
// The grants come from the subscriptions and the source of a real server (draw_test.go), never from jsmodel, so that a gap in the model
// shows. agree_test.go compares the commands with each other, and live_test.go compares who-can with the server.
package grants
