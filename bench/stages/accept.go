package stages

import (
	"net"
	"os"
	"sync"

	"sigrun/bench/host"
	"sigrun/bench/rig"
	"sigrun/internal/net/netio"
	"sigrun/test/harness"
)

// storm is how many connections wait at once. They fit into the default backlog of a listener.
const storm = 400

// Accept measures the loop that accepts connections, while they wait for it in crowds. It counts that loop's CPU time.
// The plain figure is for only the system call.
func Accept(l Load) Cost {
	var total Cost
	storms := l.Count/storm + 1
	h := &greeter{}
	srv := rig.Checked(netio.New(netio.Options{Handler: h, Loops: Loops, Fixed: true}))
	defer srv.Close()
	ln := rig.Checked(srv.Listen("tcp4", "127.0.0.1:0", netio.ListenOptions{Backlog: storm}))
	srv.Start()
	for range storms {
		total.Stage += h.greetStorm(srv.Loops()[0], ln.Addr())
		total.Plain += acceptPlainly()
	}
	return Cost{total.Stage / float64(storms*storm), total.Plain / float64(storms*storm)}
}

// greeter is a netio.Handler that only counts connections, and runs the functions that are posted to it.
type greeter struct{ opening sync.WaitGroup }

func (h *greeter) Open(*netio.Conn)                 { h.opening.Done() }
func (h *greeter) Message(_ *netio.Loop, f any)     { f.(func())() }
func (h *greeter) Tick(*netio.Loop, []*netio.Conn)  {}
func (h *greeter) Backlog(*netio.Conn)              {}
func (h *greeter) Drained(*netio.Conn)              {}
func (h *greeter) Moved([]*netio.Conn, *netio.Loop) {}
func (h *greeter) Closed(*netio.Conn, error)        {}
func (h *greeter) Cron(*netio.Loop)                 {}

// greetStorm holds the accepting loop up until a storm has gathered, and returns its CPU time for that storm.
func (h *greeter) greetStorm(accepting *netio.Loop, addr string) float64 {
	used := make(chan int64)
	report := func() {
		nanos, _ := host.ThreadNanos() // acceptPlainly reports a failure
		used <- nanos
	}
	accepting.Post(func() {
		report()
		report()
	})
	<-used
	h.opening.Add(storm)
	defer dialStorm(addr)()
	before := <-used
	h.opening.Wait()
	accepting.Post(report)
	return float64(<-used - before)
}

func acceptPlainly() (nanos float64) {
	ln := rig.Checked(net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	defer ln.Close()
	defer dialStorm(ln.Addr().String())()
	var accepted [storm]uintptr
	harness.Must(rig.Checked(ln.SyscallConn()).Control(func(listener uintptr) {
		nanos = threadNanos(func() {
			for i := range accepted {
				accepted[i] = rig.Checked(host.Accept(listener))
			}
		})
	}))
	for _, fd := range accepted {
		_ = os.NewFile(fd, "accepted").Close()
	}
	return nanos
}

func dialStorm(addr string) (hangUp func()) {
	var conns [storm]net.Conn
	for i := range conns {
		conns[i] = rig.Checked(net.Dial("tcp", addr))
	}
	return func() {
		for _, c := range conns {
			_ = c.Close()
		}
	}
}
