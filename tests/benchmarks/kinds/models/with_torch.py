import torch

torch.set_num_threads(1)


def run(work=10, seed=0):
    torch.manual_seed(seed)
    x = torch.randn(256, 8)
    y = x.sum(dim=1, keepdim=True).sin()
    net = torch.nn.Sequential(torch.nn.Linear(8, 32), torch.nn.Tanh(), torch.nn.Linear(32, 1))
    optimiser = torch.optim.Adam(net.parameters(), lr=0.01)
    for _ in range(3 * work):
        optimiser.zero_grad()
        loss = (net(x) - y).square().mean()
        loss.backward()
        optimiser.step()
    return {"loss": loss.item()}
