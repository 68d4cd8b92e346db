package server

import (
	"io"
	"net"
	"os"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
)

// Supervisor names the service manager that expects notifications: "systemd" or "no".
func Supervisor(cfg *config.Store) string {
	how := cfg.Int(config.Supervised)
	if os.Getenv("NOTIFY_SOCKET") == "" || how != config.SupervisedSystemd && how != config.SupervisedAuto {
		return "no"
	}
	return "systemd"
}

// supervisor sends the server's state to systemd, see sd_notify(3).
type supervisor struct {
	socket string // "" if nobody supervises the server
	logf   logs.Func
	warned sync.Once
}

func newSupervisor(o *Options) *supervisor {
	v := &supervisor{logf: o.Logf}
	if o.OwnProcess && Supervisor(o.Config) != "no" {
		v.socket = os.Getenv("NOTIFY_SOCKET")
	}
	return v
}

const (
	statusReady = "STATUS=Ready to accept connections"
	extendBy    = "EXTEND_TIMEOUT_USEC=60000000"
	extendEvery = time.Second
	sendTimeout = 5 * time.Second
)

func (v *supervisor) notify(state string) {
	if v.socket == "" {
		return
	}
	c, err := net.Dial("unixgram", v.socket)
	if err == nil {
		defer c.Close()
		_ = c.SetDeadline(clock.Deadline(sendTimeout))
		_, err = io.WriteString(c, state)
	}
	if err != nil {
		v.warned.Do(func() { v.logf(logs.Warning, "Can't notify systemd: %v", err) })
	}
}

// working shows status and keeps asking for more time until done is called. By default
// systemd kills a service that takes more than 90 s to start or stop.
func (v *supervisor) working(status string) (done func()) {
	if v.socket == "" {
		return func() {}
	}
	v.notify("STATUS=" + status + "\n" + extendBy)
	stop := make(chan struct{})
	go func() {
		ticker := clock.NewTicker(extendEvery)
		defer ticker.Stop()
		for {
			select {
			case <-stop:
				return
			case <-ticker.C:
				v.notify(extendBy)
			}
		}
	}()
	return func() { stop <- struct{}{} }
}
