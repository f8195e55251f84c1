package main

type aepCmd struct {
}
