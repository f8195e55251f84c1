// Package natsconf reads nats-server configurations. [Load] runs the server's parser and returns a tree in which every value has its
// position. [Config.Refusals] gives that tree to the server's option reader, and returns why the server would not start with it.
//
// The package never calls server.ProcessConfigFile, which creates directories and opens certificates. It opens no socket and writes no
// file. An unset variable or a file that exists only on the server's machine is unknown, not a refusal.
package natsconf
