package persist

import (
	"fmt"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// lockTimeout is how long a start waits for the lock of the AOF. The previous server may
// have closed its sockets and still be syncing.
const lockTimeout = time.Second

// aofLocks holds reference-counted file locks on AOF directories. A lock is held while the writer or a rewrite may
// change the files. Two directories can be locked at once, because dir may change during a rewrite. The zero value is
// ready for use, and safe for concurrent use.
type aofLocks struct {
	mu   sync.Mutex
	held map[string]*aofLock // keyed by directory
}

type aofLock struct {
	users  int
	unlock func()
}

// lockRetry is the pause between attempts to take a lock that another process holds.
const lockRetry = 10 * time.Millisecond

// acquire creates the AOF directory and locks it until release is called. If another server holds the lock, it retries
// until the timeout. It logs any error.
func (l *aofLocks) acquire(cfg aof.Config, timeout time.Duration) (release func(), err error) {
	if err := cfg.MakeDir(); err != nil {
		return nil, err
	}
	for ; !l.join(cfg); timeout -= lockRetry {
		if timeout <= 0 {
			cfg.Logf(logs.Warning, "Another server is using the AOF %s in %s and holds its lock. "+
				"Stop that server, or give this one its own dir, appenddirname or appendfilename.", cfg.Name, cfg.Dir)
			return nil, fmt.Errorf("%s: %w", cfg.Dir, vfs.ErrLocked)
		}
		clock.Sleep(lockRetry)
	}
	return func() { l.leave(cfg.Dir) }, nil
}

func (l *aofLocks) join(cfg aof.Config) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held[cfg.Dir] == nil {
		unlock, ok := cfg.Lock()
		if !ok {
			return false
		}
		if l.held == nil {
			l.held = map[string]*aofLock{}
		}
		l.held[cfg.Dir] = &aofLock{unlock: unlock}
	}
	l.held[cfg.Dir].users++
	return true
}

func (l *aofLocks) leave(dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lock := l.held[dir]
	lock.users--
	if lock.users == 0 {
		lock.unlock()
		delete(l.held, dir)
	}
}
