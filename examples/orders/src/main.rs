//! Runs the transactional version against a real cluster: `cargo run -- localhost:9092`.

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), String> {
    let bootstrap_servers = std::env::args().nth(1).ok_or("usage: orders HOST:PORT")?;
    orders::transactional(bootstrap_servers)
        .await
        .map_err(|error| error.to_string())
}
