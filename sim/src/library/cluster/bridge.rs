//! Lets clients that use madsim's `TcpStream`, such as those built on madsim-tokio, reach a broker.
//!
//! A broker's sockets are not madsim's, which have no flow control and cannot be half closed. The two kinds have separate ports, so
//! each broker's machine accepts madsim's kind at the broker's address, and forwards the bytes to the broker.

use std::io;
use std::net::IpAddr;

use bytes::BytesMut;
use highwater_io_sim::{net, task};
use madsim::net::{TcpListener, TcpStream};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const BUFFER_BYTES: usize = 64 << 10;

pub(super) async fn serve(address: String) {
    let listener = TcpListener::bind(&address)
        .await
        .expect("only the bridge binds a madsim TCP port on a node");
    while let Ok((client, peer)) = listener.accept().await {
        let address = address.clone();
        task::spawn(async move {
            // After an error both connections close, as a single one would.
            let _ = forward(client, peer.ip(), &address).await;
        });
    }
}

async fn forward(mut client: TcpStream, peer: IpAddr, address: &str) -> io::Result<()> {
    let (mut reader, mut writer) = net::connect(address).await?;
    if let Some(filter) = super::observer::filter_for(peer, writer.link()) {
        writer.set_filter(filter);
    }
    let (mut requests, mut responses) = (BytesMut::new(), BytesMut::new());
    let (mut from_client, mut to_client) = tokio::io::split(&mut client);
    let send = async {
        loop {
            requests.reserve(BUFFER_BYTES);
            if from_client.read_buf(&mut requests).await? == 0 {
                writer.shutdown().await;
                return std::future::pending().await;
            }
            writer.write_all(&requests.split(), false).await?;
        }
    };
    let receive = async {
        loop {
            responses.reserve(BUFFER_BYTES);
            if reader.read(&mut responses).await? == 0 {
                return Ok(());
            }
            to_client.write_all(&responses.split()).await?;
            to_client.flush().await?;
        }
    };
    tokio::select! {
        biased;
        result = send => result,
        result = receive => result,
    }
}
