package quorum

import "fmt"

// quietLogger implements raft.Logger. It drops the library's lines, which name identities that no operator knows. The
// node logs the same events by address.
type quietLogger struct{}

func (quietLogger) Debug(...any)            {}
func (quietLogger) Debugf(string, ...any)   {}
func (quietLogger) Info(...any)             {}
func (quietLogger) Infof(string, ...any)    {}
func (quietLogger) Warning(...any)          {}
func (quietLogger) Warningf(string, ...any) {}
func (quietLogger) Error(...any)            {}
func (quietLogger) Errorf(string, ...any)   {}

func (l quietLogger) Fatal(v ...any)                 { l.Panic(v...) }
func (l quietLogger) Fatalf(format string, v ...any) { l.Panicf(format, v...) }
func (l quietLogger) Panicf(format string, v ...any) { l.Panic(fmt.Sprintf(format, v...)) }
func (quietLogger) Panic(v ...any)                   { panic("BUG: raft: " + fmt.Sprint(v...)) }
