//! Simulated I/O inside a simulation, and real I/O elsewhere.
//!
//! The choice is made at run time because `--cfg madsim` in an application's `.cargo/config.toml` also applies to `cargo run`.

/// Calls a function of `highwater_io_sim` or its twin in `highwater_io_real`.
macro_rules! either {
    ($($call:tt)+) => {
        if highwater_io_sim::is_simulation() { highwater_io_sim::$($call)+ } else { highwater_io_real::$($call)+ }
    };
}

pub(crate) async fn crash_point(name: &str) {
    if highwater_io_sim::is_simulation() {
        highwater_io_sim::guest::watch(highwater_io_sim::crash_point::reach(name)).await;
    }
}

pub(crate) fn spawn_callback(future: impl Future<Output = ()> + Send + 'static) -> task::Handle {
    match tokio::runtime::Handle::try_current() {
        Ok(_) => task::Handle::Real(highwater_io_real::task::spawn(future)),
        Err(_) => task::spawn(future),
    }
}

pub(crate) mod clock {
    use std::time::Duration;

    pub(crate) fn mono() -> Duration {
        either!(clock::mono())
    }

    pub(crate) fn wall_ms() -> i64 {
        either!(clock::wall_ms())
    }

    pub(crate) async fn sleep(duration: Duration) {
        if highwater_io_sim::is_simulation() {
            highwater_io_sim::guest::watch(highwater_io_sim::clock::sleep(duration)).await;
        } else {
            highwater_io_real::clock::sleep(duration).await;
        }
    }
}

pub(crate) mod entropy {
 pub(crate) fn bytes16() -> [u8; 16] { either!(entropy::bytes16()) }
}

pub(crate) mod task {
    #[derive(Debug)]
    pub(crate) enum Handle {
        Simulated(highwater_io_sim::task::Handle),
        Real(highwater_io_real::task::Handle),
    }

    impl Handle {
        pub(crate) fn abort(&self) {
            match self {
                Self::Simulated(task) => task.abort(),
                Self::Real(task) => task.abort(),
            }
        }
    }

    pub(crate) async fn compute<R: Send + 'static>(work: impl FnOnce() -> R + Send + 'static) -> R { either!(task::compute(work).await) }

    pub(crate) fn spawn(future: impl Future<Output = ()> + Send + 'static) -> Handle {
        if highwater_io_sim::is_simulation() {
            Handle::Simulated(highwater_io_sim::guest::spawn_beside(future))
        } else {
            Handle::Real(highwater_io_real::task::spawn(future))
        }
    }
}

pub(crate) mod net {
    use std::io;

    use bytes::BytesMut;

    #[derive(Debug)]
    pub(crate) enum Reader {
        Simulated(highwater_io_sim::net::Reader),
        Real(highwater_io_real::net::Reader),
    }

    impl Reader {
        pub(crate) async fn read(&mut self, buffer: &mut BytesMut) -> io::Result<usize> {
            match self {
                Self::Simulated(reader) => reader.read(buffer).await,
                Self::Real(reader) => reader.read(buffer).await,
            }
        }
    }

    #[derive(Debug)]
    pub(crate) enum Writer {
        Simulated(highwater_io_sim::net::Writer),
        Real(highwater_io_real::net::Writer),
    }

    impl Writer {
        pub(crate) async fn write_all(&mut self, bytes: &[u8], more: bool) -> io::Result<()> {
            match self {
                Self::Simulated(writer) => writer.write_all(bytes, more).await,
                Self::Real(writer) => writer.write_all(bytes, more).await,
            }
        }
    }

    pub(crate) async fn resolve(address: &str) -> io::Result<Vec<std::net::SocketAddr>> {
        either!(net::resolve(address).await)
    }

    pub(crate) async fn connect(address: &str) -> io::Result<(Reader, Writer)> {
        if highwater_io_sim::is_simulation() {
            let (reader, writer) = highwater_io_sim::net::connect(address).await?;
            Ok((Reader::Simulated(reader), Writer::Simulated(writer)))
        } else {
            let (reader, writer) = highwater_io_real::net::connect(address).await?;
            Ok((Reader::Real(reader), Writer::Real(writer)))
        }
    }
}
