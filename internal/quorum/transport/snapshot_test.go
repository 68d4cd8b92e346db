package transport

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
)

var (
	transfer = quorum.Transfer{Envelope: quorum.Envelope{Group: "g", From: 1, To: 2}, Term: 3}
	errDisk  = errors.New("the disk is on fire")
)

// receiving returns a member that gives snapshots to f.
func receiving(t *testing.T, timeout time.Duration, f func(open func() io.Reader) error) *member {
	m := newMember(t, timeout)
	m.onSnapshot = func(got quorum.Transfer, _ int64, open func() io.Reader) error {
		if got != transfer {
			t.Errorf("transfer = %v, want %v", got, transfer)
		}
		return f(open)
	}
	return m.listen(t)
}

// endless is a file without an end.
type endless struct{}

func (endless) Read(b []byte) (int, error) { return len(b), nil }

func TestSnapshotArrives(t *testing.T) {
	for _, size := range []int{0, 1, 5<<20 + 1} {
		data := randomBytes(size)
		arrived := make(chan []byte, 1)
		b := receiving(t, long, func(open func() io.Reader) error {
			got, err := io.ReadAll(open())
			arrived <- got
			return err
		})
		file := iotest.DataErrReader(bytes.NewReader(data))
		testkit.NoError(t, start(t, long).SendSnapshot(t.Context(), b.addr, transfer, file, int64(size)))
		if len(arrived) == 0 || !bytes.Equal(<-arrived, data) {
			t.Errorf("the file of %d bytes has not arrived", size)
		}
	}
}

func TestReceiverFailsSnapshot(t *testing.T) {
	for _, after := range []int64{0, 1000} {
		b := receiving(t, long, func(open func() io.Reader) error {
			if after > 0 {
				_, _ = io.CopyN(io.Discard, open(), after)
			}
			return errDisk
		})
		var file io.Reader // reading a refused file would panic
		if after > 0 {
			file = endless{}
		}
		err := start(t, long).SendSnapshot(t.Context(), b.addr, transfer, file, 1<<50)
		if err == nil || !strings.Contains(err.Error(), errDisk.Error()) || errors.Is(err, errDisk) {
			t.Errorf("after %d bytes: SendSnapshot = %v, want %q quoted but not wrapped", after, err, errDisk)
		}
	}
}

func TestFileFailsSnapshot(t *testing.T) {
	for want, file := range map[error]io.Reader{
		errDisk:             iotest.DataErrReader(io.MultiReader(strings.NewReader("full"), iotest.ErrReader(errDisk))),
		io.ErrUnexpectedEOF: strings.NewReader("cut"),
	} {
		seen := make(chan error, 1)
		b := receiving(t, long, func(open func() io.Reader) error {
			_, err := io.ReadAll(open())
			seen <- err
			return err
		})
		if err := start(t, long).SendSnapshot(t.Context(), b.addr, transfer, file, 4); !errors.Is(err, want) {
			t.Errorf("%v in place of %v", err, want)
		}
		if <-seen == nil {
			t.Errorf("%v: the receiver has taken the file for whole", want)
		}
	}
}

func TestSnapshotWaitsForSlowReceiver(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		b := receiving(t, short, func(func() io.Reader) error {
			clock.Sleep((stallTimeouts + 2) * short)
			return nil
		})
		testkit.NoError(t, start(t, short).SendSnapshot(t.Context(), b.addr, transfer, nil, 1))
	})
}

func TestSnapshotEndsInBlackHole(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		proxies, seen := make(chan *proxy, 1), make(chan error, 1)
		b := receiving(t, short, func(open func() io.Reader) error {
			file := open()
			(<-proxies).cut()
			_, err := io.ReadAll(file)
			seen <- err
			return nil
		})
		p := newProxy(t, b.addr, time.Millisecond)
		proxies <- p
		err := start(t, short).SendSnapshot(t.Context(), p.addr, transfer, endless{}, 1<<50)
		if len(proxies) > 0 {
			t.Fatalf("the transfer has not begun: %v", err)
		}
		if err == nil || <-seen == nil {
			t.Error("the sender or the receiver reported success, want both to fail")
		}
	})
}

func TestSnapshotIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	b := receiving(t, long, func(open func() io.Reader) error {
		cancel()
		_, err := io.Copy(io.Discard, open())
		return err
	})
	if err := start(t, long).SendSnapshot(ctx, b.addr, transfer, endless{}, 1<<50); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
