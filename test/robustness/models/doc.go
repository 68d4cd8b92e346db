// Package models has sequential models of a few commands, against which Porcupine checks the histories of clients.
//
//	KeyModel    one string at a time, which may expire
//	CrashModel  strings, lists and fields of a hash, with transactions and with calls that got no reply
package models
