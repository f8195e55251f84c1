// Package natsconf reads nats-server configurations. [Load] in load.go runs the server's parser and returns a tree in which every value has
// its position. [Config.Refusals] in refusals.go returns the reasons why the server would not start.
//
// The package opens no socket and writes no file. It never calls server.ProcessConfigFile, which creates directories and opens
// certificates. An unset variable, or a file that exists only on the server's machine, is reported as unknown and not as a refusal.
package natsconf
